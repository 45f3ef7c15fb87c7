// `swap` and `update`, on a key that is already encoded.

import { clock } from "../common/clock.js";
import { encode } from "../common/encode.js";
import { PaxosError, invalid } from "../common/errors.js";
import { Guess } from "../common/guess.js";
import { nameOfKey, namingKey } from "../common/keys.js";
import { keepingTurn } from "../common/slow_update.js";
import { mustReturn, queuesOf, updateInTurn } from "../common/update.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { timed } from "./calls.js";

/** @typedef {import("./tab.js").Tab} Tab */
/** @typedef {{ bucket: string, timeout: number, signal?: AbortSignal, ttl?: number, changeTtl?: boolean }} Options */

/** @type {WeakMap<Tab, Set<AbortController>>} The waits of each tab's updates, which its leaving aborts. */
const waits = new WeakMap();

/**
 * @param {Tab} tab
 * @param {Uint8Array} key
 * @param {{ generation: number, revision?: number }} version
 * @param {unknown} value
 * @param {Options} options
 */
export function swap(tab, key, { generation, revision = 0 }, value, { bucket, timeout, signal, ...expiry }) {
  const item = encode(value);
  const run = (/** @type {number} */ timeout) =>
    timed(tab, { timeout, signal }, (core, left) => core.swap(bucket, key, generation, revision, item, expiry, left));
  return namingKey(key, tab.admit(key, item, run, { timeout, signal }), signal);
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
export async function update(tab, key, change, create, { bucket, timeout, signal, ttl, changeTtl }) {
  if (typeof change !== "function") throw invalid("update: expected a function");
  const end = performance.now() + timeout;
  const left = () => end - performance.now();
  const what = nameOfKey(key);
  const timedOut = () => new PaxosError("Timeout", `${what}: update's function took too long; nothing was changed`);
  const limited = (/** @type {() => unknown} */ work, /** @type {() => Error} */ error) =>
    clock.within(left(), error, (/** @type {AbortSignal} */ late) => unlessLeaving(tab, work(), signal, late));
  const get = (/** @type {boolean} */ isGuess) =>
    timed(tab, { timeout: left(), signal }, (core, time) => core.get(bucket, key, false, false, time, isGuess));
  const guess = new Guess(() => get(false));
  let tries = 0;
  /** @type {import("../common/update.js").Steps} */
  const steps = {
    what,
    async get(turn) {
      if (turn) await limited(() => turn, () => tab.timedOut(what));
      return (tries++ === 0 && guess.from(await get(true))) || get(false);
    },
    put: (value) => create(value, left()),
    swap: (version, value) =>
      guess.swap(value, () => swap(tab, key, version, value, { bucket, timeout: left(), signal, ttl, changeTtl })),
  };
  const checked = mustReturn(change, what, PaxosError);
  const compute = (/** @type {unknown} */ old) => limited(() => guess.apply(checked, old), timedOut);
  return updateInTurn(queuesOf(tab), `${key} ${bucket}`, ...keepingTurn(compute, steps), PaxosError);
}

/**
 * Like `unlessAborted` with `tab.leaving`. All waits share one listener, because Node warns of a leak beyond ten.
 *
 * @param {Tab} tab
 * @param {unknown} promise
 * @param {(AbortSignal | undefined)[]} signals
 */
function unlessLeaving(tab, promise, ...signals) {
  if (tab.leaving?.aborted) return unlessAborted(promise, ...signals, tab.leaving);
  const [all, own] = [waits.get(tab) ?? new Set(), new AbortController()];
  if (!waits.has(tab)) onAbort([tab.leaving], (/** @type {unknown} */ why) => all.forEach((wait) => wait.abort(why)));
  waits.set(tab, all.add(own));
  return unlessAborted(promise, ...signals, own.signal).finally(() => all.delete(own));
}
