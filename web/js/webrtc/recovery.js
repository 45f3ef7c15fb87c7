// Fills the store of a new room from a device's copy of a room that has lost its majority.

import { encode } from "../common/encode.js";
import { ignore, invalid, refused } from "../common/errors.js";
import { settle } from "../member/calls.js";
import { StorePort } from "../member/store_port.js";
import { SLOT, deviceStore } from "./store.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { StorageHook } from "../types/hooks.js" */
/** @import { Seating } from "./seating.js" */

/** @type {(tab: Tab, signal: AbortSignal) => Promise<boolean>} The status alone may not show a loss yet. */
async function hasQuorum(tab, signal) {
  const [done, unknown] = [new AbortController(), encode(crypto.randomUUID())];
  return Promise.race([
    tab.changes.until(() => !tab.node.status.quorum, signal, done.signal).then(() => false),
    settle(() => tab.node.core.get("", unknown, false, false, Infinity), done.signal).then(() => true),
  ]).finally(() => done.abort());
}

/** @type {(tab: Tab, name: string, storage: StorageHook | undefined, signal: AbortSignal) => Promise<void>} */
export async function restoreInto(tab, name, storage, signal) {
  const seating = /** @type {Seating} */ (/** @type {unknown} */ (tab.spare));
  if (await hasQuorum(tab, signal)) throw invalid("cannot recover a room that has a quorum: keep using it");
  await tab.changes.until(() => seating.holdsSeat !== undefined, signal);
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
