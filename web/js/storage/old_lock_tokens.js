// Keeps fencing tokens rising when tabs open seats that were written before locks were queued in the browser.
//
// Such tabs took a lock's generation as its token, and the queue cannot read those generations. But every generation
// took a separate log entry at each seat of some quorum. So the entries of any quorum of seats, summed, outnumber all
// tokens, and the queue grants no lock before a quorum of seats is open.

import { Database, result } from "../browser/database.js";
import { openQueue } from "./queue_rows.js";

/**
 * Advances the queue's next token, durably. Doing it twice for one seat only skips more tokens.
 *
 * @param {string} cluster
 * @param {number} entries How many entries were ever added to one seat's log.
 */
export async function skipOldTokens(cluster, entries) {
  const database = new Database("strict");
  /** @param {{ rows?: IDBObjectStore }} stores */
  const skip = async ({ rows }) => {
    // Rust tabs have no queue, and continue with the old generations.
    if (!rows) return;
    // The next key is the first whole number above the highest that was put.
    const next = await result(rows.add({}));
    rows.put({ token: next + entries });
    rows.delete(IDBKeyRange.bound(next, next + entries));
  };
  try {
    await openQueue(database, cluster);
    await database.transact("readwrite", skip);
  } finally {
    database.close();
  }
}
