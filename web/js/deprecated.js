// Deprecated uses of the package, kept for programs that were written against earlier releases.
//
// `join(name, { ws })` and `join(name, { secret })` from "paxoskv" load the build "paxoskv/ws" on demand. Its bindings
// are named as a file, not as a module: a bundler that does not split code would otherwise add them to every page.

import { refused } from "./common/errors.js";
import { load, loadOnce, outsideViteDeps } from "./member/load.js";
import { buildOf } from "./member/plan.js";

/** Browsers remember a failed import, so each further attempt needs its own fragment. */
let failedImports = 0;

async function importGlue(/** @type {string} */ address) {
  const url = failedImports > 0 ? `${address}#${failedImports}` : address;
  try {
    return await import(/* @vite-ignore */ /* webpackIgnore: true */ url);
  } catch (error) {
    failedImports++;
    throw error;
  }
}

const loadWsBuild = loadOnce(async () => {
  const { glue, wasm } = locate();
  try {
    return await load(await importGlue(outsideViteDeps(glue, "ws/glue.js").href), () => wasm);
  } catch (cause) {
    const advice = `import "paxoskv/ws" instead, or serve the package's directory ws at ${new URL(".", wasm)}`;
    throw refused(`the build with WebSocket was not loaded: ${advice}`, cause);
  }
});

/**
 * Loads the bindings that these options of `join` need, if the imported build lacks them.
 *
 * @param {object} imported The bindings of the imported build.
 * @param {{ ws?: string[], secret?: Uint8Array }} options
 * @returns {Promise<object> | undefined}
 */
export function loadMissingBuild(imported, { ws = [], secret }) {
  return buildOf(imported) === "" && (ws.length > 0 || secret) ? loadWsBuild() : undefined;
}

/** Bundlers find the files by expressions of exactly these forms. */
function locate() {
  /* eslint-disable no-constant-condition */
  // @ts-expect-error Only for Vite's development server: see `locate` in paxoskv.js.
  if (false) import.meta.glob("./ws/{glue.js,paxoskv_bg.wasm}", { query: "?url", eager: true });
  /* eslint-enable no-constant-condition */
  return { glue: new URL("ws/glue.js", import.meta.url), wasm: new URL("ws/paxoskv_bg.wasm", import.meta.url) };
}
