// Loads the WebAssembly.

import { ignore, refused } from "./errors.js";
import { buildOf } from "./plan.js";

/** Loads it from the address that `locate` returns, unless the page has called `init` before. */
export async function load(wasm, locate) {
  let url;
  try {
    url = locate();
    if (url.pathname.includes("/.vite/deps/")) {
      // The dev server of Vite before version 8 moves this module, but not the files beside it.
      url = new URL(["..", "..", "paxoskv", buildOf(wasm), "paxoskv_bg.wasm"].filter(Boolean).join("/"), url);
    }
    // Node's fetch reads no files.
    const bytes = url.protocol === "file:" && globalThis["process"].getBuiltinModule("node:fs/promises").readFile(url);
    if (bytes) bytes.catch(ignore);
    await wasm.default({ module_or_path: bytes || url });
  } catch (cause) {
    throw refused(`the WebAssembly was not loaded from ${url}: serve the package's paxoskv_bg.wasm there, or call init before`, cause);
  }
}
