// Keeps Rust and JavaScript tabs from both granting one cluster's locks.
//
// Rust tabs use keys for locks, and JavaScript tabs a queue in IndexedDB. Locks with a TTL and fencing tokens outlive
// their tabs, so taking turns is not enough: the language that creates the queue's database keeps the locks.

import { Database, result } from "../browser/database.js";
import { acquire, held } from "../browser/web_locks.js";
import { PaxosError, describe, refused } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { openQueue } from "../storage/queue_rows.js";

/**
 * A Rust tab's counterpart to `agreeOnLocks` in `lock_ways.js`.
 * @param {import("../member/tab.js").Tab} tab
 */
export async function claimLocksForRust({ plan: { name }, leaving }) {
  /** @param {string} what */
  const refusal = (what) =>
    refused(`JavaScript tabs ${what} ${JSON.stringify(name)}, and cannot share locks with Rust tabs: use another name`);
  // A JavaScript tab looks for Web Locks that start with the way that it does not use, so it finds one of these.
  for (const way of ["queue", "cluster"]) {
    const prefix = `paxoskv/${name}/locks/${way}`;
    const lock = await acquire(`${prefix}/rust`, { mode: "shared", signal: leaving });
    onAbort([leaving], () => lock?.release());
    if ((await held(prefix)).some(({ rest }) => rest === "")) throw refusal("have joined");
  }
  if (!(await claimQueue(name))) throw refusal("have used the locks of");
}

/**
 * Creates the queue's database without its stores, so that no release can queue in it.
 * Resolves to false if it already has them.
 * @param {string} cluster
 */
async function claimQueue(cluster) {
  const database = new Database();
  try {
    await openQueue(database, cluster, (/** @type {IDBDatabase} */ made) => void made.createObjectStore("rust"));
    return await database.transact("readwrite", async (/** @type {{ rust?: IDBObjectStore }} */ { rust }) => {
      // An upgrade may not be synced to disk, but this write is. Repeating it could fail while storage is full.
      if (rust && !(await result(rust.get("version")))) rust.put(1, "version");
      return Boolean(rust);
    });
  } catch (error) {
    throw new PaxosError("Storage", error instanceof Error ? error.message : describe(error));
  } finally {
    database.close();
  }
}
