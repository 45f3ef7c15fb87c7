// `cargo xtask web` generates glue.js from the bindings of "paxoskv/ws": see xtask/src/package/workerd.rs.

/** Returns new bindings with their own WebAssembly instance. They see these values in place of the globals. */
export function instantiate(globals: { self: object; WebSocket: unknown; FinalizationRegistry: unknown }): object;
