/** The method that `await using` calls. Without the built-in symbol, esbuild and Babel use the registered one. */
export const DISPOSE = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");
