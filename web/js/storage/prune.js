// Shrinks a seat's log in place, when storage is too full for the rewrite in `src/ports/log.rs`.
//
// It drops only changes that a later entry supersedes, so the log replays to the same records. Any tab may therefore do
// it at any time, without holding the seat.

import { Database, result } from "../browser/database.js";
import { afterHide, onFreeze } from "../browser/page.js";
import { unlessStalled } from "../browser/stall.js";
import { concat } from "../common/decode.js";
import { ignore } from "../common/errors.js";
import { VERSION } from "./indexed_db.js";
import { requestCleanup } from "./reserve.js";

/** How many bytes one transaction may write to shorten entries. */
const BUDGET = 32 << 10;
/** How many entries are read at a time. */
const CHUNK = 16;

/** @typedef {{ log: IDBObjectStore, turn: IDBObjectStore }} Stores */
/** @typedef {ReturnType<typeof import("./seal.js").sealsBy>} Seals */

/** @type {(database: IDBDatabase, creation: IDBTransaction) => void} */
const abortCreation = (_, creation) => creation.abort();

/**
 * Splits an entry, whose format is in `src/entries.rs`.
 * @param {Uint8Array} entry
 */
function changesOf(entry) {
  const view = new DataView(entry.buffer, entry.byteOffset, entry.length);
  const skip = (/** @type {number} */ at) => at + 4 + view.getUint32(at, true);
  const changes = [];
  for (let at = 0; at < entry.length; ) {
    const afterKey = skip(at + 1);
    const end = entry[at] ? skip(afterKey) : afterKey;
    changes.push({ key: entry.subarray(at + 5, afterKey).join(), bytes: entry.subarray(at, end) });
    at = end;
  }
  return changes;
}

/**
 * Commits without waiting for the results, so that a tab that hangs does not block the seat.
 *
 * @param {Database} database
 * @param {(stores: Stores) => IDBRequest[]} request
 * @returns {Promise<any[]>}
 */
function read(database, request) {
  return database.transact("readonly", (/** @type {Stores} */ stores, /** @type {() => void} */ commit) => {
    const results = Promise.all(request(stores).map(result));
    commit();
    return results;
  });
}

/**
 * Finds the entries to delete, and those to replace with shorter ones.
 *
 * @param {Database} database
 * @param {number[]} numbers Of all entries.
 * @param {Seals} seals
 */
async function survey(database, numbers, seals) {
  /** @type {{ dead: number[], shortened: Map<number, Uint8Array> }} */
  const found = { dead: [], shortened: new Map() };
  const later = new Set();
  for (let end = numbers.length, budget = BUDGET; end > 0; end -= CHUNK) {
    const range = IDBKeyRange.bound(numbers[Math.max(end - CHUNK, 0)], numbers[end - 1]);
    const [keys, values] = await read(database, ({ log }) => [log.getAllKeys(range), log.getAll(range)]);
    for (const number of keys.reverse()) {
      const entry = seals.unseal(number, values.pop());
      if (!entry) return found;
      const changes = changesOf(entry);
      const live = concat(changes.filter(({ key }) => !later.has(key)).map(({ bytes }) => bytes));
      changes.forEach(({ key }) => later.add(key));
      if (live.length === 0) {
        found.dead.push(number);
      } else if (live.length <= Math.min(budget, entry.length / 4)) {
        budget -= live.length;
        found.shortened.set(number, seals.seal(number, live));
      }
    }
  }
  return found;
}

/**
 * Resolves to the number of the log's last entry. Does nothing if that is still `pruned`.
 *
 * @param {string} name The name of the seat's database.
 * @param {Seals} seals
 * @param {number | undefined} pruned
 * @returns {Promise<number | undefined>}
 */
export async function prune(name, seals, pruned) {
  // Firefox cannot list databases while one of them is half created for lack of space.
  const all = await unlessStalled(indexedDB.databases()).catch(() => undefined);
  if (all && !all.some((found) => found.name === name)) return undefined;
  const [database, over] = [new Database(), new AbortController()];
  [onFreeze, afterHide].forEach((listen) => listen(() => database.close(), over.signal));
  try {
    // Without a version, since only a seat may create or upgrade the object stores.
    await database.open(name, undefined, abortCreation);
    if (database.version !== VERSION) return undefined;
    const [opening, numbers] = await read(database, ({ log, turn }) => [turn.get("now"), log.getAllKeys()]);
    const last = numbers.at(-1);
    if (last === pruned) return last;
    const { dead, shortened } = await survey(database, numbers, seals);
    /** @type {(mode: string, change: (log: IDBObjectStore) => void) => Promise<void>} */
    const apply = (mode, change) =>
      database.transact(mode, async (/** @type {Stores} */ { log, turn }, /** @type {() => void} */ commit) => {
        // Within one opening numbers only rise, and a rewrite removes the last entry.
        const [now, hasLast] = await Promise.all([turn.get("now"), log.count(last)].map(result));
        if (now !== opening || !hasLast) throw new Error("the log was reopened or rewritten");
        change(log);
        commit();
      });
    // Deletions go first and alone, because a write that does not fit would undo them.
    await requestCleanup(database);
    await apply("delete", (log) => dead.forEach((number) => log.delete(number)));
    if (shortened.size === 0) return last;
    await apply("readwrite", (log) => shortened.forEach((entry, number) => log.put(entry, number)));
    await requestCleanup(database);
    await apply("delete", ignore);
    return last;
  } finally {
    over.abort();
    database.close();
  }
}
