// Deletes a database that no tab uses.
//
// WebKit can keep the connection of a tab that was closed during a commit. That blocks a deletion, and every request
// behind it, but no transaction. So the data goes first, and the browser removes the empty database when it can.

import { result } from "../browser/database.js";
import { clock } from "../common/clock.js";

/** How long a connection that is merely closing may block a deletion, in milliseconds. */
const CLOSING = 2_000;

/** @type {(name: string, signal: AbortSignal) => Promise<boolean>} Resolves to whether it has succeeded. */
async function empty(name, signal) {
  /** @type {IDBDatabase} */
  const database = await result(indexedDB.open(name));
  try {
    signal.throwIfAborted();
    const stores = [...database.objectStoreNames];
    const transaction = database.transaction(stores, "readwrite", { durability: "strict" });
    for (const store of stores) transaction.objectStore(store).clear();
    return await new Promise((resolve) => {
      transaction.oncomplete = () => resolve(true);
      transaction.onabort = () => resolve(false);
    });
  } finally {
    database.close();
  }
}

/** @type {(name: string, signal: AbortSignal) => Promise<void>} After `signal`, a tab may use the name again. */
export async function deleteDatabase(name, signal) {
  // A damaged database can still be deleted.
  const isEmpty = await empty(name, signal).catch(() => false);
  signal.throwIfAborted();
  const request = indexedDB.deleteDatabase(name);
  const blocked = new Promise((resolve) => (request.onblocked = () => isEmpty && resolve(clock.sleep(CLOSING))));
  await Promise.race([result(request), blocked]);
}
