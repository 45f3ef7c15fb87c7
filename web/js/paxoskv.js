// The modules "paxoskv", "paxoskv/ws" and "paxoskv/libp2p". They differ in the WebAssembly that is beside them.

import * as wasm from "./glue.js";
import { joinWith } from "./lib/join.js";

export { default, initSync } from "./glue.js";
export { PaxosError } from "./lib/errors.js";

// Bundlers find the file by an expression of just this form.
export const join = joinWith(wasm, () => new URL("paxoskv_bg.wasm", import.meta.url));
