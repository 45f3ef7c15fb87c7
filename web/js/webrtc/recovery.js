// Fills the store of a new room from a device's copy of a room that has lost its majority.

import { clock } from "../common/clock.js";
import { encode } from "../common/encode.js";
import { ignore, invalid, refused } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { settle } from "../member/calls.js";
import { isUp } from "../member/seats.js";
import { StorePort } from "../member/store_port.js";
import { SLOT, deviceStore } from "./store.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { StorageHook } from "../types/hooks.js" */
/** @import { Seating } from "./seating.js" */

/** How long a room has to answer, in milliseconds. It briefly has no quorum after a sleep, or while its seat moves. */
const ANSWERING = 3_000;

/** How long a call waits for a copy, in milliseconds. The copying goes on afterwards, so a later call may succeed. */
const COPYING = 20_000;

/** @type {(tab: Tab, signal: AbortSignal) => Promise<boolean>} The status alone may not show a loss yet. */
async function hasQuorum(tab, signal) {
  const [done, unknown] = [new AbortController(), encode(crypto.randomUUID())];
  const over = anySignal(signal, done.signal);
  const lost = clock.sleep(ANSWERING, over).then(() => tab.changes.until(() => !tab.node.status.quorum, over));
  return Promise.race([
    lost.then(() => false),
    settle(() => tab.node.core.get("", unknown, false, false, Infinity), done.signal).then(() => true),
  ]).finally(() => done.abort());
}

/** @type {(tab: Tab, seating: Seating, signal: AbortSignal) => Promise<void>} Copies from a seat that is left. */
async function fetchCopy(tab, seating, signal) {
  const done = new AbortController();
  const isOver = () => seating.summary.hasCopy || tab.node.status.quorum || !tab.node.status.seats.some(isUp);
  seating.wantsCopy = true;
  tab.changed();
  try {
    await Promise.race([tab.changes.until(isOver, signal, done.signal), clock.sleep(COPYING, done.signal)]);
  } finally {
    seating.wantsCopy = false;
    done.abort();
  }
}

/** @type {(tab: Tab, name: string, storage: StorageHook | undefined, signal: AbortSignal) => Promise<void>} */
export async function restoreInto(tab, name, storage, signal) {
  const seating = /** @type {Seating} */ (/** @type {unknown} */ (tab.spare));
  const needless = () => invalid("cannot recover a room that has a quorum: keep using it");
  if (await hasQuorum(tab, signal)) throw needless();
  await tab.changes.until(() => seating.holdsSeat !== undefined, signal);
  if (seating.hasStore && !seating.summary.hasCopy) await fetchCopy(tab, seating, signal);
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
    const entropy = crypto.getRandomValues(new Uint8Array(32));
    try {
      if (await settle(() => tab.plan.wasm.restore(...ports, name, entropy, Date.now()), signal)) return;
      throw invalid("options.storage: the new room needs an empty store; keep one for each `cluster`");
    } finally {
      await Promise.all(ports.map((port) => (port.close(), port.closed)));
    }
  }, signal);
}
