// Fills the store of a new room from all reachable copies of a room that has lost its majority.

import { clock } from "../common/clock.js";
import { encode } from "../common/encode.js";
import { ignore, invalid, refused } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { warn } from "../common/warn.js";
import { settle } from "../member/calls.js";
import { isUp } from "../member/seats.js";
import { StorePort } from "../member/store_port.js";
import { SLOT, deviceStore } from "./store.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { StorageHook } from "../types/hooks.js" */
/** @import { Recovered } from "../webrtc.js" */
/** @import { Seating } from "./seating.js" */

/** How long a room has to answer, in milliseconds. It briefly has no quorum after a sleep, or while its seat moves. */
const ANSWERING = 3_000;

/** How long the copying may make no progress, in milliseconds. */
const STALLED = 20_000;

export const needless = () => invalid("cannot recover a room that has a quorum: keep using it");

/** @type {(tab: Tab, signal: AbortSignal) => Promise<boolean>} The status alone may not show a loss yet. */
export async function hasQuorum(tab, signal) {
  const [done, unknown] = [new AbortController(), encode(crypto.randomUUID())];
  const over = anySignal(signal, done.signal);
  const lost = clock.sleep(ANSWERING, over).then(() => tab.changes.until(() => !tab.node.status.quorum, over));
  return Promise.race([
    lost.then(() => false),
    settle(() => tab.node.core.get("", unknown, false, false, Infinity), done.signal).then(() => true),
  ]).finally(() => done.abort());
}

/**
 * Merges the stores in reach into this device's, whose own copy may be from an earlier visit.
 *
 * @type {(tab: Tab, seating: Seating, signal: AbortSignal) => Promise<Omit<Recovered, "age">>}
 */
async function gather(tab, seating, signal) {
  const done = new AbortController();
  const isComplete = () => seating.summary.hasCopy || !tab.node.status.seats.some(isUp);
  const isMerged = () => seating.summary.store && seating.unmerged === 0 && isComplete();
  const isOver = () => isMerged() || tab.node.status.quorum || !seating.hasStore;
  seating.wantsCopy = true;
  tab.changed();
  try {
    for (let seen = -1; !isOver() && seen < (seating.summary.changes ?? 0); ) {
      seen = seating.summary.changes ?? 0;
      await Promise.race([tab.changes.until(isOver, signal, done.signal), clock.sleep(STALLED, done.signal)]);
    }
    return { merged: seating.summary.merged ?? 0, skipped: seating.unmerged };
  } finally {
    seating.wantsCopy = false;
    tab.changed();
    done.abort();
  }
}

/**
 * Waits until the holders of the old room's locks have stopped, unless that room comes back.
 *
 * @type {(tab: Tab, until: number, signal: AbortSignal) => Promise<void>} `until` is a time of `performance.now()`.
 */
async function waitForHolders(tab, until, signal) {
  const done = new AbortController();
  const returned = tab.changes.until(() => tab.node.status.quorum, signal, done.signal);
  const waited = clock.sleep(Math.max(until - performance.now(), 0), done.signal);
  await Promise.race([returned.then(() => Promise.reject(needless())), waited]).finally(() => done.abort());
}

/** @type {(tab: Tab, name: string, storage: StorageHook | undefined, signal: AbortSignal) => Promise<Recovered>} */
export async function restoreInto(tab, name, storage, signal) {
  const seating = /** @type {Seating} */ (/** @type {unknown} */ (tab.spare));
  // The caller has found that there is no quorum.
  let holdersStop = performance.now();
  await tab.changes.until(() => seating.holdsSeat !== undefined, signal);
  const devices = await gather(tab, seating, signal);
  if (tab.node.status.quorum) throw needless();
  if (!seating.summary.hasCopy && !seating.removed) {
    throw refused("this tab has no complete copy of the room: call recover on another device, or in another tab");
  }
  /** @type {(cluster: string, hook: StorageHook) => StorePort} */
  const open = (cluster, hook) => new StorePort(hook, { cluster, seat: SLOT, fail: ignore });
  await seating.borrowStore(async () => {
    const { removed } = seating;
    const from = removed ? () => ({ open: () => 1, read: () => removed, write: ignore }) : deviceStore(tab);
    const to = deviceStore({ plan: { ...tab.plan, storage }, retry: tab.retry });
    const ports = [open(tab.plan.name, from), open(name, to)];
    const partial = removed && open(tab.plan.name, deviceStore(tab));
    const entropy = crypto.getRandomValues(new Uint8Array(32));
    try {
      const wait = await settle(() => tab.plan.wasm.restore(...ports, name, entropy, Date.now(), partial), signal);
      if (wait === undefined) {
        throw invalid("options.storage: the new room needs an empty store; keep one for each `cluster`");
      }
      holdersStop += wait;
    } finally {
      await Promise.all([...ports, partial].map((port) => (port?.close(), port?.closed)));
    }
  }, signal);
  await waitForHolders(tab, holdersStop, signal);
  if (devices.skipped > 0) warn("recover could not copy from every connected device: the new room may lack writes");
  return { ...devices, age: seating.currentAt && Math.max(Date.now() - seating.currentAt, 0) };
}
