// Storage that a cluster of tabs sets aside, and probes for more: see `room.js`.
//
// Only a write shows whether there is space, since Chromium's `navigator.storage.estimate()` hides the real quota.

import { Database, result } from "../browser/database.js";
import { unlessStalled } from "../browser/stall.js";
import { ignore } from "../common/errors.js";
import { after } from "../common/sleep.js";

/** The size of the reserve, in bytes. */
export const RESERVE = 256 << 10;
/** The largest record of a probe, in bytes. */
const PIECE = 4 << 20;
/** The most that `getRandomValues` fills at once, in bytes. */
const RANDOM = 1 << 16;
/** Firefox stores a record above this many bytes outside the database. */
const OWN_FILE = 1 << 20;
/** How long to wait for a database to open, in milliseconds. */
const OPENING = 5_000;

/** The error of an opening that has taken longer. */
export const BLOCKED = new Error("another tab blocks the database");

const isFirefox = () => /\bGecko\//.test(globalThis.navigator?.userAgent);

/** @param {string} cluster */
const nameOf = (cluster) => `paxoskv/${cluster}/reserve`;

/** @param {IDBDatabase} database */
const make = (database) => database.createObjectStore("bytes");

/**
 * A tab that was frozen while it used one of these databases blocks its deletion, and with that every later opening.
 *
 * @param {Database} database
 * @param {string} name
 */
function open(database, name) {
  return new Promise((resolve, reject) => {
    const timer = after(OPENING, () => (database.close(), reject(BLOCKED)));
    database.open(name, 1, make).then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/**
 * Bytes that the browser cannot compress.
 * @param {number} length
 */
function noise(length) {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += RANDOM) crypto.getRandomValues(bytes.subarray(at, at + RANDOM));
  return bytes;
}

/**
 * Pads a record with zeros, which Firefox compresses to at most 50 kB, so that it gets a file of its own.
 *
 * A smaller record is written to a write-ahead log, and later copied to the database. If that copy does not fit, it
 * takes all remaining space, and some stays counted as used after the database is deleted. A blob would get a file
 * too, but keep it until garbage collection.
 * @param {Uint8Array} bytes
 */
const padded = (bytes) => (isFirefox() ? [bytes, new Uint8Array(Math.max(OWN_FILE - bytes.length, 0))] : bytes);

/**
 * Commits without waiting for results, so that a tab that hangs blocks no other.
 *
 * @param {Database} database
 * @param {(store: IDBObjectStore) => unknown} request
 */
function transact(database, request) {
  /** @type {(stores: { bytes: IDBObjectStore }, commit: () => void) => unknown} */
  const work = ({ bytes }, commit) => {
    const outcome = request(bytes);
    commit();
    return outcome;
  };
  return database.transact("readwrite", work);
}

/**
 * Restores the reserve if it is missing, and rejects unless `length` more bytes fit beside it.
 *
 * @param {string} cluster
 * @param {number} length
 */
export async function probe(cluster, length) {
  const database = new Database("relaxed");
  try {
    await open(database, nameOf(cluster));
    const hasReserve = await transact(database, (store) => result(store.count("reserve")));
    if (hasReserve && length === 0) return;
    const piece = noise(Math.min(length, PIECE));
    const written = transact(database, (store) => {
      for (let at = 0; at < length; at += PIECE) store.put(padded(piece.slice(0, length - at)), at);
      if (!hasReserve) store.put(padded(noise(RESERVE)), "reserve");
    });
    const deleted = transact(database, (store) => store.delete(IDBKeyRange.upperBound(Infinity)));
    await Promise.allSettled([written, deleted]);
    await written;
  } finally {
    database.close();
  }
}

/**
 * Frees the reserve in the background. Firefox returns space at once only if the whole database is deleted.
 * @param {string} cluster
 */
export function release(cluster) {
  indexedDB.deleteDatabase(nameOf(cluster));
}

/**
 * Makes Chromium return the space of small deleted records: it compacts a site's files when a database is deleted.
 * @param {string} cluster
 */
export async function compact(cluster) {
  if (isFirefox()) return;
  const name = `paxoskv/${cluster}/scratch`;
  (await open(new Database(), name)).close();
  const request = indexedDB.deleteDatabase(name);
  await unlessStalled(new Promise((done) => (request.onsuccess = request.onerror = request.onblocked = done)));
}

/**
 * Makes Firefox run the next transaction on a seat's database as a cleanup, which may exceed the quota and shrinks the
 * files. It does so only after a quota error, so this attempts a large write and never commits it. If that write fits,
 * Firefox has enough space to shrink the files when it is idle.
 * @param {Database} database
 */
export async function requestCleanup(database) {
  if (!isFirefox()) return;
  const attempt = (/** @type {{ meta: IDBObjectStore }} */ { meta }) => {
    meta.put(noise(PIECE), "trial").onsuccess = () => meta.transaction.abort();
  };
  await database.transact("readwrite", attempt).catch(ignore);
}
