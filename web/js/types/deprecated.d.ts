// Deprecated types, kept for programs that were written against earlier releases.

/** @deprecated Use `BufferSource | WebAssembly.Module`. */
export type SyncInitInput = BufferSource | WebAssembly.Module;

/** @deprecated The exports of the WebAssembly are internal: ignore the result of `init` and `initSync`. */
export interface InitOutput {
  readonly memory: WebAssembly.Memory;
}
