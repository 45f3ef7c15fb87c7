// Loads the WebAssembly.

import { load, loadOnce } from "../member/load.js";
import * as wasm from "./glue.js";

export const loadWasm = loadOnce(() => load(wasm, () => new URL("paxoskv_bg.wasm", import.meta.url), "node"));
