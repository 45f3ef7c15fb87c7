// A device's store. It has one per room, whichever seat it holds, and its tabs take turns to open it.

import { Channel } from "../browser/channel.js";
import { locks, renewLocks } from "../browser/lock_manager.js";
import { takeByForce, waitForAny } from "../browser/seat_locks.js";
import { acquire, post } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { PaxosError, ignore, messageOf, refused } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { checkedStorage } from "../storage/checked_store.js";
import { inIndexedDb } from "../storage/stores.js";
import { deleteDatabase } from "./deletion.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { StorageHook } from "../types/hooks.js" */

/** The seat number in the names of the store and its Web Lock. */
export const SLOT = 1;

/** A tab that misses this many pings in a row loses the store. The interval is in milliseconds. */
const PINGS = 10;
const PING_INTERVAL = 1_000;

/** How long a deletion waits for tabs that are leaving, for a hand-over, and for each request, in milliseconds. */
const LEAVING = 2_000;
const HANDING_OVER = 70_000;
const DELETING = 15_000;

/** @type {(cause: unknown) => never} */
function storageFailed(cause) {
  throw new PaxosError("Storage", `storage failed: ${messageOf(cause)}`, cause);
}

/** @type {(tab: Pick<Tab, "plan" | "retry">) => StorageHook} */
export function deviceStore({ plan: { storage, wasm }, retry }) {
  const hook = storage ? checkedStorage(storage, wasm.checksum) : inIndexedDb(wasm.checksum, { retry });
  return (context) => hook({ ...context, seat: SLOT });
}

/** @param {Tab} tab The next node that opens the store gives it a new ID. Resolves to the old entries. */
export async function emptyStore(tab) {
  let store;
  try {
    store = await deviceStore(tab)({ cluster: tab.plan.name, seat: SLOT, fail: ignore });
    await store.open();
    const entries = [...(await store.read())];
    await store.write([], true);
    return entries;
  } catch (error) {
    return storageFailed(error);
  } finally {
    await store?.close?.();
  }
}

/**
 * Runs `work` once it is this tab's turn. A phone may suspend a tab without notice, so a silent tab's turn is taken by
 * force. The store's opening then fences that tab, and the signal given to its `work` is aborted.
 *
 * @param {string} name
 * @param {AbortSignal} signal
 * @param {(signal: AbortSignal) => Promise<void>} work
 * @param {() => void} [onTaken] Called whenever another tab confirms that it has the store.
 */
export async function withStore(name, signal, work, onTaken) {
  /** @type {{ release: () => void, lost: AbortSignal } | undefined} */
  let lock;
  let missed = 0;
  const channel = new Channel(`paxoskv/${name}/store`, (/** @type {unknown} */ message) => {
    if (message === "pong") missed = 0;
    else if (lock) channel.post("pong");
    if (message === "pong" && !lock) onTaken?.();
  });
  // One request stays pending through all pings, or `isStoreAwaited` could look in a gap.
  const wait = async () => {
    const silent = new AbortController();
    const ping = () => {
      channel.post("ping");
      if (missed++ < PINGS) clock.set(ping, performance.now() + PING_INTERVAL);
      else silent.abort();
    };
    try {
      ping();
      return await waitForAny(name, [SLOT], anySignal(signal, silent.signal));
    } catch (error) {
      if (signal.aborted || !silent.signal.aborted) throw error;
      return await takeByForce(name, SLOT);
    } finally {
      clock.clear(ping);
    }
  };
  try {
    while (!lock) {
      signal.throwIfAborted();
      lock = await wait();
    }
    signal.throwIfAborted();
    channel.post("pong");
    await work(anySignal(signal, lock.lost));
  } catch (error) {
    if (!signal.aborted && !lock?.lost.aborted) throw error;
  } finally {
    channel.close();
    lock?.release();
  }
}

/** @param {Tab} tab Whether another tab of this device waits for its turn, and does not hang. */
export async function isStoreAwaited({ plan }) {
  const all = plan.storage ? undefined : await locks().query().catch(() => undefined);
  if (!all?.pending?.some(({ name }) => name === `paxoskv/${plan.name}/seat/${SLOT}`)) return false;
  const pinged = new AbortController();
  const listen = (/** @type {unknown} */ message) => message === "ping" && pinged.abort();
  const channel = new Channel(`paxoskv/${plan.name}/store`, listen);
  await clock.sleep(3 * PING_INTERVAL, pinged.signal);
  channel.close();
  return pinged.signal.aborted;
}

/** @type {(tab: Tab, until: AbortSignal) => void} A successor needs the store after its tab has begun to leave. */
export function deferDeletion({ plan }, until) {
  if (!plan.storage) post(`paxoskv/${plan.name}/seating`, until);
}

/** @type {<T>(request: (late: AbortSignal) => Promise<T>) => Promise<T>} */
function unlessBlocked(request) {
  const blocked = () => new Error("the browser's database is blocked: close this site's other tabs, and try again");
  return clock.within(DELETING, blocked, (/** @type {AbortSignal} */ late) => unlessAborted(request(late), late));
}

/** @param {string} name */
export async function deleteDatabases(name) {
  const inUse = () => refused("this room is open on this device: leave it in every tab, then delete it");
  await renewLocks();
  // Every member shares this lock: see `lock_ways.js`.
  const exclude = (/** @type {AbortSignal} */ signal) => acquire(`paxoskv/${name}/locks/cluster`, { signal });
  const lock = await clock.within(LEAVING, inUse, exclude);
  const outwait = (/** @type {AbortSignal} */ signal) => acquire(`paxoskv/${name}/seating`, { signal });
  try {
    (await clock.within(HANDING_OVER, inUse, outwait)).release();
    const listed = (await unlessBlocked(() => indexedDB.databases())).map((database) => database.name);
    // A tab that has just left may still be creating the store. It is not listed yet, but a deletion waits for it.
    for (const found of new Set([`paxoskv/${name}/${SLOT}`, ...listed])) {
      if (found?.startsWith(`paxoskv/${name}/`)) await unlessBlocked((late) => deleteDatabase(found, late));
    }
  } catch (error) {
    storageFailed(error);
  } finally {
    lock.release();
  }
}
