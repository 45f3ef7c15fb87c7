// Delays `join` until the device has any seat that is free, so that a room of three can then lose any device.

import { clock } from "../common/clock.js";
import { anySignal } from "../common/signals.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Transports } from "./network.js" */
/** @import { Seating } from "./seating.js" */

/** The longest wait, in milliseconds, by whether the room has shown a quorum. Tests lift these limits. */
export const LIMITS = { withoutQuorum: 3_000, withQuorum: 10_000 };

/** How long a device with a stored seat looks for others that could confirm it, in milliseconds. Tests lift it too. */
export const SEARCH = { time: 2_000 };

/** @type {(tab: Tab, transports: Transports, signal: AbortSignal) => Promise<void>} */
async function sitAlone(tab, transports, signal) {
  await clock.sleep(SEARCH.time, signal);
  await tab.changes.until(() => tab.seat && transports.otherStores === 0, signal);
}

/** @type {(tab: Tab, signal: AbortSignal) => Promise<void>} */
async function runOut(tab, signal) {
  let hadQuorum = false;
  const quorum = tab.changes.until(() => (hadQuorum = tab.node.status.quorum), signal);
  const short = clock.sleep(LIMITS.withoutQuorum, signal);
  const long = clock.sleep(LIMITS.withQuorum, signal);
  await Promise.any([quorum, short]);
  if (hadQuorum) await long;
}

/**
 * `timeout` only ends the wait.
 *
 * @type {(tab: Tab, transports: Transports, timeout: AbortSignal, signal?: AbortSignal) => Promise<void>}
 */
export async function arrive(tab, transports, timeout, signal) {
  const [seating, done] = [/** @type {Seating} */ (/** @type {unknown} */ (tab.spare)), new AbortController()];
  // The tab asked for the store's lock before it connected, so with a quorum it has the store unless another tab does.
  const hasArrived = () =>
    seating.hasStore ? seating.summary.hasArrived && (tab.seat || !seating.holdsSeat) : tab.node.status.quorum;
  seating.isJoining = true;
  tab.changed();
  try {
    await Promise.race([
      tab.changes.until(hasArrived, tab.leaving, signal, done.signal),
      sitAlone(tab, transports, done.signal),
      runOut(tab, anySignal(timeout, done.signal)),
    ]);
  } finally {
    seating.isJoining = false;
    done.abort();
  }
}
