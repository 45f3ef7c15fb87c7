// Deprecated types, kept for programs that were written against earlier releases.

import type { Bytes, WasmMemory, WasmModule } from "./globals.js";

/** @deprecated Use `BufferSource | WebAssembly.Module`. */
export type SyncInitInput = Bytes | WasmModule;

/** @deprecated The exports of the WebAssembly are internal: ignore the result of `init` and `initSync`. */
export interface InitOutput {
  readonly memory: WasmMemory;
}
