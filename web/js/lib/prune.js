// Shrinks a seat's log in place, when storage is too full for the rewrite in `src/ports/log.rs`.
//
// It drops only changes that a later entry supersedes, so the log replays to the same records. Any tab may therefore do
// it at any time, without holding the seat.

import { Database, result } from "./database.js";
import { concat } from "./decode.js";
import { ignore } from "./errors.js";
import { VERSION } from "./indexed_db.js";

/** How many bytes one transaction may write to shorten entries. */
const BUDGET = 32 << 10;

/** @typedef {ReturnType<typeof import("./seal.js").sealsBy>} Seals */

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
 * @param {IDBObjectStore} log
 * @param {Seals} seals
 * @param {number} budget
 */
async function sweep(log, seals, budget) {
  const [later, request] = [new Set(), log.openCursor(null, "prev")];
  for (let cursor; (cursor = await result(request)); cursor.continue()) {
    const entry = seals.unseal(cursor.key, cursor.value);
    if (!entry) return;
    const changes = changesOf(entry);
    const live = concat(changes.filter(({ key }) => !later.has(key)).map(({ bytes }) => bytes));
    changes.forEach(({ key }) => later.add(key));
    if (live.length === 0) {
      cursor.delete();
    } else if (live.length <= Math.min(budget, entry.length / 4)) {
      budget -= live.length;
      cursor.update(seals.seal(cursor.key, live));
    }
  }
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
  const all = await indexedDB.databases();
  if (!all.some((found) => found.name === name && found.version === VERSION)) return undefined;
  const database = new Database();
  /** @type {(mode: string, work: (stores: { log: IDBObjectStore }) => unknown) => Promise<any>} */
  const transact = (mode, work) => database.transact(mode, work);
  try {
    // Without a version, since only a seat may create or upgrade the object stores.
    await database.open(name, undefined, ignore);
    const last = (await transact("readonly", ({ log }) => result(log.openKeyCursor(null, "prev"))))?.key;
    if (last === pruned) return last;
    // Deletions go first and alone, because a write that does not fit would undo them.
    for (const budget of [0, BUDGET]) await transact("readwrite", ({ log }) => sweep(log, seals, budget));
    return last;
  } finally {
    database.close();
  }
}
