// Delays `join` until the device has any seat that is free, so that a room of three can then lose any device.

import { clock } from "../common/clock.js";
import { anySignal } from "../common/signals.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Seating } from "./seating.js" */

/** The longest wait, in milliseconds, by whether the room has shown a quorum. Tests lift these limits. */
export const LIMITS = { withoutQuorum: 3_000, withQuorum: 10_000 };

/** @type {(tab: Tab, signal: AbortSignal) => Promise<void>} */
async function runOut(tab, signal) {
  let hadQuorum = false;
  const quorum = tab.changes.until(() => (hadQuorum = tab.node.status.quorum), signal);
  const short = clock.sleep(LIMITS.withoutQuorum, signal);
  const long = clock.sleep(LIMITS.withQuorum, signal);
  await Promise.any([quorum, short]);
  if (hadQuorum) await long;
}

/** @type {(tab: Tab, timeout: AbortSignal, signal?: AbortSignal) => Promise<void>} `timeout` only ends the wait. */
export async function arrive(tab, timeout, signal) {
  const [seating, done] = [/** @type {Seating} */ (/** @type {unknown} */ (tab.spare)), new AbortController()];
  // The tab asked for the store's lock before it connected, so with a quorum it has the store unless another tab does.
  const hasArrived = () =>
    seating.hasStore ? seating.summary.hasArrived && (tab.seat || !seating.holdsSeat) : tab.node.status.quorum;
  seating.isJoining = true;
  tab.changed();
  try {
    await Promise.race([
      tab.changes.until(hasArrived, tab.leaving, signal, done.signal),
      runOut(tab, anySignal(timeout, done.signal)),
    ]);
  } finally {
    seating.isJoining = false;
    done.abort();
  }
}
