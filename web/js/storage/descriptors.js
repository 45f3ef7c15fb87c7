// An application can use up its file descriptors for a moment. That is no failure of the disk, so a store waits.

import { clock } from "../common/clock.js";

/** The time between attempts, in milliseconds. */
const RETRY = 100;

/**
 * Wraps the functions of `node:fs/promises`. A call that gets no descriptor has had no effect, so it is repeated.
 *
 * @template {object} Fs
 * @param {Fs} fs
 * @param {AbortSignal} [closed] Ends the attempts.
 * @returns {Fs}
 */
export function awaitingDescriptors(fs, closed) {
  /** @type {(name: string, values: unknown[]) => Promise<unknown>} */
  const call = async (name, values) => {
    for (; ; await clock.sleep(RETRY, closed)) {
      try {
        return await Object(fs)[name](...values);
      } catch (error) {
        if (closed?.aborted || !["EMFILE", "ENFILE"].includes(Object(error).code)) throw error;
      }
    }
  };
  const wrap = (/** @type {string} */ name) => [name, (/** @type {unknown[]} */ ...values) => call(name, values)];
  return Object.fromEntries(Object.keys(fs).map(wrap));
}
