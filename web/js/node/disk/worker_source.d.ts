// The build generates this module: `worker.js` and its imports, as one CommonJS script.

declare const source: string;
export default source;
