// The writers of a key take turns, so that an update finishes while other tabs keep writing. A turn only delays others:
// transactions decide which write wins.

import { ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { Hold } from "./lite_lock.js";

/** The least time for which a turn delays other writers, in milliseconds. Its task may be waiting for one of them. */
const TURN = 1000;

/**
 * @template T
 * @param {import("./lite_tab.js").Tab} tab
 * @param {unknown[]} id The key's ID.
 * @param {AbortSignal} signal
 * @param {() => Promise<T>} task
 * @param {number} took How long the task took the last time, in milliseconds.
 */
export async function inTurn(tab, id, signal, task, took = 0) {
  const hold = new Hold(tab, id.join("/"));
  try {
    // A tab that was frozen while it waited goes on without a turn.
    await hold.take({}, signal).catch(ignore);
    signal.throwIfAborted();
    sleep(TURN + 2 * took, hold.ended).then(() => hold.free(), ignore);
    return await task();
  } finally {
    hold.free();
  }
}
