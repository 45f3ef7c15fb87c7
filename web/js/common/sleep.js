// Plain timers, for code that needs no `clock.js`.

import { unlessAborted } from "./waiting.js";

/** The longest delay of a timer, in milliseconds. */
const LONGEST = 2 ** 31 - 1;

/**
 * Like `setTimeout`, which would fire at once for a delay of more than 24 days.
 *
 * @param {number} milliseconds
 * @param {(value?: unknown) => void} action
 */
export const after = (milliseconds, action) => setTimeout(action, Math.min(milliseconds, LONGEST));

/**
 * @param {number} milliseconds
 * @param {AbortSignal} [signal]
 * @returns {Promise<unknown>}
 */
export function sleep(milliseconds, signal) {
  /** @type {ReturnType<typeof setTimeout>} */
  let timer;
  const elapsed = new Promise((resolve) => {
    const rest = milliseconds - LONGEST;
    timer = setTimeout(() => resolve(rest > 0 && sleep(rest, signal)), Math.min(milliseconds, LONGEST));
  });
  return unlessAborted(elapsed, signal).finally(() => clearTimeout(timer));
}
