// `swap` and `update`, on a key that is already encoded.

import { clock } from "../common/clock.js";
import { encode } from "../common/encode.js";
import { PaxosError, invalid } from "../common/errors.js";
import { KEEPALIVE, keepingTurn } from "../common/slow_update.js";
import { queuesOf, updateInTurn } from "../common/update.js";
import { unlessAborted } from "../common/waiting.js";
import { timed } from "./calls.js";

/** @typedef {import("./tab.js").Tab} Tab */
/** @typedef {{ bucket: string, timeout: number, signal?: AbortSignal }} Options */

/**
 * @param {Tab} tab
 * @param {Uint8Array} key
 * @param {{ generation: number, revision?: number }} version
 * @param {unknown} value
 * @param {Options} options
 * @param {boolean} isGuess Whether the version was not read. A loser's result is then a guess too.
 */
export function swap(tab, key, { generation, revision = 0 }, value, { bucket, timeout, signal }, isGuess = false) {
  const item = encode(value);
  const run = (/** @type {number} */ timeout) =>
    timed(tab, { timeout, signal }, (core, left) => core.swap(bucket, key, generation, revision, item, left, isGuess));
  return tab.admit(key, item, run, { timeout, signal });
}

/**
 * The timeout and the signal cover all attempts, including the time that `change` takes.
 *
 * @param {Tab} tab
 * @param {Uint8Array} key
 * @param {(value: unknown) => unknown} change
 * @param {(value: unknown, timeout: number) => Promise<any>} create Puts a vacant key, with its leases.
 * @param {Options} options
 */
export async function update(tab, key, change, create, { bucket, timeout, signal }) {
  if (typeof change !== "function") throw invalid("update: expected a function");
  const end = performance.now() + timeout;
  const left = () => end - performance.now();
  const timedOut = () => new PaxosError("Timeout", "the function of update took too long; nothing was changed");
  const limited = (/** @type {() => unknown} */ work, /** @type {() => Error} */ error) =>
    clock.within(left(), error, (/** @type {AbortSignal} */ late) => unlessAborted(work(), signal, late, tab.leaving));
  const read = () => timed(tab, { timeout: left(), signal }, (core, time) => core.get(bucket, key, false, false, time));
  /** @type {import("../common/update.js").Found | undefined} An entry that may be outdated, until a write is sent. */
  let guess;
  /** @type {import("../common/update.js").Steps} */
  const steps = {
    async get(turn) {
      if (turn) await limited(() => turn, () => tab.timedOut());
      guess = await tab.request((core) => core.lastWritten(bucket, key), signal);
      return guess ?? read();
    },
    put(value) {
      guess = undefined;
      return create(value, left());
    },
    async swap(version, value) {
      const guessed = guess;
      if (version.revision !== KEEPALIVE) guess = undefined;
      try {
        const isGuess = version === guessed;
        const chosen = await swap(tab, key, version, value, { bucket, timeout: left(), signal }, isGuess);
        if (isGuess && !chosen?.won) guess = chosen;
        return chosen;
      } catch (/** @type {any} */ error) {
        // These have no effect, and may not apply to the result for the current value.
        if (["TooLarge", "InvalidArgument"].includes(error?.code)) guess = guessed;
        throw error;
      }
    },
  };
  const compute = (/** @type {unknown} */ old) => limited(() => change(old), timedOut);
  const run = () => updateInTurn(queuesOf(tab), `${key} ${bucket}`, ...keepingTurn(compute, steps), PaxosError);
  try {
    return await run();
  } catch (error) {
    if (!guess || left() <= 0) throw error;
    // The function may have refused a value that the key no longer has. The read renews the guess.
    const current = await read();
    if (current?.generation === guess.generation && current?.revision === guess.revision) throw error;
    return run();
  }
}
