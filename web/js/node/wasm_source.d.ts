// The build generates this module from `paxoskv_bg.wasm`.

/** The length of the WebAssembly, in bytes. */
export const size: number;

/** The WebAssembly, compressed with raw deflate and encoded as base64. */
export const deflated: string;
