import type { InitOutput, SyncInitInput } from "./deprecated.js";

/** Where the WebAssembly is, or what it is. */
export type InitInput = RequestInfo | URL | Response | BufferSource | WebAssembly.Module;

/** Loads the WebAssembly. `join` does so by itself; call this before where `paxoskv_bg.wasm` is not beside the package's modules. */
export default function init(options?: { module_or_path: InitInput | Promise<InitInput> }): Promise<InitOutput>;
/** @deprecated Use `init({ module_or_path })`. */
export default function init(module_or_path: InitInput | Promise<InitInput>): Promise<InitOutput>;

/** The same at once, for WebAssembly that is there already. Browsers permit that in workers only. */
export function initSync(options: { module: BufferSource | WebAssembly.Module }): InitOutput;
/** @deprecated Use `initSync({ module })`. */
export function initSync(module: SyncInitInput): InitOutput;
