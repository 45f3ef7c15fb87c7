// Tells a handler's own errors, which are its answer, from those that the end of its leadership or its page has caused.

import { ignore } from "./errors.js";
import { nextTurn, unlessAborted } from "./waiting.js";

/** The names and codes of errors that report an abort, in browsers, Node and libraries such as axios. */
const ABORTED = /^(AbortError|Cancell?edError)$/;

/** Those of a request that the browser has cancelled: by `fetch`, and by axios. */
const CANCELLED = /^(TypeError|AbortError|ECONNABORTED|ERR_NETWORK)$/;

/** How many causes of an error are examined. They may form a cycle. */
const CAUSES = 8;

/** @type {(error: unknown, kinds: RegExp, reason?: unknown) => boolean} Looks at the error and its causes. */
function isCausedBy(error, kinds, reason) {
  for (let depth = 0; error && depth < CAUSES; depth += 1) {
    const { name, code, cause } = Object(error);
    if (error === reason || [name, code].some((kind) => typeof kind === "string" && kinds.test(kind))) return true;
    error = cause;
  }
  return false;
}

/**
 * Resolves to the result of a handler, or to `interrupted` if its error is not its own.
 *
 * @param {() => unknown} handle
 * @param {unknown} interrupted
 * @param {AbortSignal} signal The handler's.
 * @param {() => boolean} isDeposed Whether the leadership was lost, after which any error may be due to that.
 */
export async function interruptible(handle, interrupted, signal, isDeposed) {
  const page = globalThis.document?.defaultView;
  let isUnloading = false;
  // Firefox cancels a page's requests when a navigation starts, long before `pagehide`.
  const unload = () => void (isUnloading = true);
  page?.addEventListener("beforeunload", unload);
  try {
    return await handle();
  } catch (error) {
    // Chromium cancels them in the task of `pagehide`, possibly before the member's listener runs.
    if (page?.MessageChannel && !signal.aborted) await unlessAborted(nextTurn(), signal).catch(ignore);
    if (isUnloading && isCausedBy(error, CANCELLED)) return interrupted;
    if (signal.aborted && (isDeposed() || isCausedBy(error, ABORTED, signal.reason))) return interrupted;
    throw error;
  } finally {
    page?.removeEventListener("beforeunload", unload);
  }
}
