/** The method that `await using` calls. Where the runtime lacks the symbol, esbuild and Babel use the registered one. */
export const DISPOSE = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");
