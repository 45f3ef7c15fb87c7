// The modules "paxoskv", "paxoskv/ws" and "paxoskv/libp2p". They differ in the WebAssembly that is beside them.

import { loadMissingBuild } from "./deprecated.js";
import * as wasm from "./glue.js";
import { joinWith } from "./lib/join.js";

export { default, initSync } from "./glue.js";
export { PaxosError } from "./lib/errors.js";

export const join = joinWith(wasm, locate, loadMissingBuild);

/** Bundlers find the file by expressions of just these forms. */
function locate() {
  try {
    // Of a package that is linked to a folder elsewhere, Vite's development server serves only what is imported.
    if (import.meta.hot) import.meta.glob("./paxoskv_bg.wasm", { query: "?url", eager: true });
  } catch {
    // Other servers have no such function.
  }
  return new URL("paxoskv_bg.wasm", import.meta.url);
}
