// The modules "paxoskv", "paxoskv/ws" and "paxoskv/libp2p". They differ in the WebAssembly that is beside them.

import * as wasm from "./glue.js";
import { joinWith } from "./tabs/join.js";

export { default, initSync } from "./glue.js";
export { PaxosError } from "./common/errors.js";

export const join = joinWith(wasm, locate);

/** Bundlers find the file by expressions of just these forms. */
function locate() {
  // Of a linked package, Vite's development server serves only what is imported. Vite hoists this import out of dead
  // code. Turbopack, which would load the file as a module and fail, skips it.
  if (false) import.meta.glob("./paxoskv_bg.wasm", { query: "?url", eager: true });
  return new URL("paxoskv_bg.wasm", import.meta.url);
}
