// Limits the requests of "paxoskv/http" that wait at a node.
//
// Over HTTP/1.1, all tabs of a browser share six connections to a host. If waiting requests held them all, no write,
// renewal or release could be sent. So a request needs a slot to wait, and calls without one poll.
// A poll never gets a lock that has a queue, so those calls also take turns in one further slot.
//
// A turn lasts 10 s, and 10 s longer after each one that the call lost to a new holder, so none starves. A call that
// is parked behind one holder gains nothing from longer turns, and would only delay the others.

import { after } from "../common/sleep.js";
import { unlessAborted } from "../common/waiting.js";

/** Each kind has its own slots, so that endless waits for values or leaderships keep no lock out of its queue. */
const SLOTS = { locks: ["lock 1", "lock 2"], elections: ["election"], keys: ["key"] };

/** The pause between two polls of one call, in milliseconds. */
export const POLL_PAUSE = 500;

/** The longest that one poll delays the next, in milliseconds. */
const TURN = 1000;

/** The length of a call's first wait in the shared slot, and the step by which waits grow, in milliseconds. */
const SHARE = 10_000;

/** @type {Set<string>} The slots that this page holds. */
const held = new Set();

/** @type {Promise<unknown>} */
let lastTurn = Promise.resolve();

/** @type {Promise<unknown>} */
let lastPlace = Promise.resolve();

/** One call's place in the line for the shared slot. Its waits grow until one reaches the front of the node's queue. */
export class Place {
  #share = SHARE;
  #findHolder;
  /** @type {number | undefined} The holder's token after the last wait. */
  #holder;
  /** @type {{ isFirst: boolean, leave?: (value?: unknown) => void } | undefined} */
  #entry;

  /** @param {() => Promise<number | undefined>} findHolder Resolves to the holder's token, if it is listed. */
  constructor(findHolder) {
    this.#findHolder = findHolder;
  }

  enter() {
    if (this.#entry) return;
    const entry = { isFirst: false };
    this.#entry = entry;
    const left = new Promise((leave) => Object.assign(entry, { leave }));
    const hold = () => ((entry.isFirst = true), left);
    lastPlace = lastPlace.then(() => navigator.locks.request("waiting in paxoskv/http: shared", hold)).catch(hold);
  }

  /** Returns how long the call may wait now, in milliseconds. It must leave afterwards. */
  use() {
    return this.#entry?.isFirst ? this.#share : 0;
  }

  /** Lengthens the next wait after a vain one, unless the holder is known to be the same. */
  async adapt() {
    const holder = await this.#findHolder().catch(() => undefined);
    if (holder === undefined || holder !== (this.#holder ?? holder)) this.#share += SHARE;
    this.#holder = holder;
  }

  leave() {
    this.#entry?.leave?.();
    this.#entry = undefined;
  }
}

/**
 * Holds a slot until `done`, unless it is taken. Without Web Locks, only this page's requests count.
 *
 * @param {string} slot
 * @param {Promise<unknown>} done
 */
async function take(slot, done) {
  if (held.has(slot)) return false;
  held.add(slot);
  const isFree = await new Promise((resolve, reject) => {
    const hold = (/** @type {unknown} */ lock) => (resolve(lock !== null), lock && done);
    navigator.locks.request(`waiting in paxoskv/http: ${slot}`, { ifAvailable: true }, hold).catch(reject);
  }).catch(() => true);
  if (isFree) done.then(() => held.delete(slot));
  else held.delete(slot);
  return isFree;
}

/**
 * @param {Promise<unknown>} promise
 * @param {number} milliseconds
 */
const within = (promise, milliseconds) =>
  new Promise((resolve) => {
    const timer = after(milliseconds, resolve);
    promise.then(() => resolve(clearTimeout(timer)));
  });

/**
 * Calls `send` with the time for which its request may wait at the node: up to `wait`, or 0 for a poll.
 *
 * @template T
 * @param {keyof typeof SLOTS} kind
 * @param {number} wait In milliseconds.
 * @param {AbortSignal | undefined} signal
 * @param {(wait: number) => Promise<T>} send
 * @param {Place} [place] The caller leaves it after its last attempt.
 */
export async function waitOrPoll(kind, wait, signal, send, place) {
  if (wait === 0 || !globalThis.location) return send(wait);
  let finish = () => {};
  const done = new Promise((resolve) => (finish = () => resolve(undefined)));
  try {
    for (const slot of SLOTS[kind]) {
      if (!(await take(slot, done))) continue;
      place?.leave();
      return await send(wait);
    }
    const share = place?.use();
    if (place && share) {
      try {
        return await send(Math.min(wait, share));
      } catch (error) {
        if (share < wait && !signal?.aborted) place.adapt();
        throw error;
      } finally {
        place.leave();
      }
    }
    place?.enter();
    // Polls take turns, or renewals would queue behind them. Also, simultaneous campaigns wait for their winner.
    const previous = lastTurn;
    lastTurn = previous.then(() => within(done, TURN));
    await unlessAborted(within(previous, wait), signal);
    return await send(0);
  } finally {
    finish();
  }
}
