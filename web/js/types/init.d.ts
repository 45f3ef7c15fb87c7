import type { Bytes, WasmModule } from "./globals.js";

/** Where the WebAssembly is, or what it is. */
export type InitInput = string | Request | URL | Response | Bytes | WasmModule;

/** Loads the WebAssembly. `join` does so by itself; call this before where `paxoskv_bg.wasm` is not beside the package's modules. */
export default function init(options?: { module_or_path: InitInput | Promise<InitInput> }): Promise<unknown>;

/** The same at once, for WebAssembly that is there already. Browsers permit that in workers only. */
export function initSync(options: { module: Bytes | WasmModule }): unknown;
