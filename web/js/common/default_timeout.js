// The option `defaultTimeout`. Each entry applies it where it reads a call's options, so only the exceptions are named.
//
// The package's own calls through a handle pass `timeout: Infinity` where the default must not apply.

/** The calls that always wait for other members. */
const WAITS = ["barrier", "campaign", "monitor", "ready", "recover"];

/** @typedef {{ timeout?: number | null, wait?: unknown, ifAvailable?: unknown, steal?: unknown }} Options */

/** @type {(method: string, options: Options) => unknown} */
function waits(method, { wait, ifAvailable, steal }) {
  if (method === "lock") return !ifAvailable && !steal;
  return method === "get" ? wait : WAITS.includes(method);
}

/**
 * A call's own timeout, or else the default if that applies to it. All are in milliseconds.
 *
 * @type {(method: string, options: Options | null | undefined, defaultTimeout?: number) => number | undefined}
 */
export const timeoutOf = (method, options, defaultTimeout) =>
  options?.timeout ?? (waits(method, options ?? {}) ? undefined : defaultTimeout);
