// Keeps the turn of an update at the seats while its function runs (docs/internals/protocol.md#the-queue).

import { SLOW } from "./update.js";

/** @typedef {import("./update.js").Steps} Steps */
/** @typedef {(value: unknown) => unknown} Change */

/** A swap of this revision always loses, and gives its client a turn of at least 3 s. */
export const KEEPALIVE = 2 ** 53 - 2;

/** The time between keepalives, in milliseconds. */
const INTERVAL = 1000;

/**
 * Wraps an update's function and steps. Once a slow function has lost, its next run has the key to itself, but only
 * for twice its last time, in case it hangs.
 *
 * @param {Change} change
 * @param {Steps} steps
 * @returns {[Change, Steps]}
 */
export function keepingTurn(change, steps) {
  let took = 0;
  /** @type {any} The entry of the last swap or read. */
  let entry;
  /** @type {Promise<unknown> | undefined} */
  let pending;
  const isSlow = () => took > SLOW && entry;
  const keep = async () => steps.swap(/** @type {any} */ ({ generation: entry.generation, revision: KEEPALIVE }), 0);
  const settle = () => (pending = undefined);

  /** @type {Change} */
  async function compute(value) {
    const start = performance.now();
    const renew = () => performance.now() - start < 2 * took && (pending ??= keep().then(settle, settle));
    const timer = isSlow() && setInterval(renew, INTERVAL);
    try {
      return await change(value);
    } finally {
      if (timer) clearInterval(timer);
      took = performance.now() - start;
    }
  }

  /** @type {Steps["get"]} */
  async function get(turn) {
    const found = await steps.get(turn);
    entry = found ?? entry;
    // A keepalive has no effect, so its failure must not pass for that of the update.
    return isSlow() ? keep().catch(() => found) : found;
  }

  /** @type {Steps["swap"]} */
  async function swap(version, value) {
    // A lane has one swap at a time.
    if (pending) await pending;
    return steps.swap((entry = version), value);
  }

  return [compute, { ...steps, get, swap }];
}
