// Limits the wait for an event of IndexedDB, which a browser may never send.

import { PaxosError, ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { unlessAborted } from "../common/waiting.js";

/** Counted in ticks, so that a page which was paused does not give up on waking. The interval is in milliseconds. */
const TICKS = 300;
const INTERVAL = 1_000;
/** How many new frames must get an answer from IndexedDB, while this page gets none. */
const WITNESSES = 3;

/** @type {AbortController | undefined} Made on first use, because older workerd forbids that at the top level. */
let controller;
const cutOff = () => (controller ??= new AbortController());
/** Aborted once this page has lost its access to IndexedDB for good. Members must leave then. */
export const accessLost = () => cutOff().signal;

/**
 * The outcome of a promise, unless that takes five minutes. A dialog in another tab can cause a shorter delay.
 * After a stall a write may still take effect, so it must not be repeated.
 *
 * @template T
 * @param {Promise<T>} promise
 * @param {() => boolean} isClosed Whether the browser has closed the connection. One more tick is enough then.
 * @returns {Promise<T>}
 */
export function unlessStalled(promise, isClosed = () => false) {
  return new Promise((resolve, reject) => {
    let [ticks, wasClosed] = [0, false];
    const timer = setInterval(() => {
      if (++ticks < TICKS && !wasClosed) return void (wasClosed = isClosed());
      clearInterval(timer);
      reject(new DOMException("IndexedDB does not answer", "TimeoutError"));
    }, INTERVAL);
    promise.finally(() => clearInterval(timer)).then(resolve, reject);
  });
}

/**
 * Like `unlessStalled`, for the opening of a database. If a page opens one while the site's data is being cleared,
 * Chromium may never answer that page again. A new frame tells that from a slow disk.
 *
 * @template T
 * @param {Promise<T>} opening
 */
export function unlessCutOff(opening) {
  /** @type {HTMLIFrameElement | undefined} */
  let frame;
  let [hasAsked, witnesses] = [false, 0];
  const stop = () => (clearInterval(timer), frame?.remove());
  const timer = setInterval(() => {
    const parent = globalThis.document?.head;
    if (!parent || !indexedDB.databases) return stop();
    // Unlike an opening, this waits for no other tab.
    if (!hasAsked) indexedDB.databases().then(stop, stop);
    hasAsked = true;
    if (witnesses >= WITNESSES) {
      cutOff().abort(new PaxosError("Outdated", "the browser has cut this page off from IndexedDB: reload the page"));
    }
    frame?.remove();
    frame = parent.appendChild(document.createElement("iframe"));
    frame.contentWindow?.indexedDB.databases().then(() => (witnesses += 1), ignore);
  }, INTERVAL);
  return unlessStalled(unlessAborted(opening, accessLost())).finally(stop);
}

/** @type {WeakSet<IDBDatabase>} The connections that have answered, or whose first transaction is being watched. */
const tried = new WeakSet();

/**
 * Chromium can drop a connection that it has opened during a clearing, without any event. This then dispatches the
 * missing `close`. A transaction that only waits for another tab cannot be overtaken, so that tells the two apart.
 *
 * @param {IDBDatabase} database
 * @param {IDBTransaction} transaction
 */
export async function closeIfDropped(database, transaction) {
  if (tried.has(database) || !/Chrome\//.test(globalThis.navigator?.userAgent)) return;
  tried.add(database);
  const answered = new AbortController();
  for (const type of ["success", "complete"]) transaction.addEventListener(type, () => answered.abort(), true);
  transaction.addEventListener("abort", () => (tried.delete(database), answered.abort()));
  database.addEventListener("close", () => answered.abort());
  const pause = () => sleep(INTERVAL, answered.signal);
  try {
    do await pause();
    while (!(await unlessCutOff(overtake(database.name))));
    await pause();
  } catch {
    return;
  }
  database.close();
  database.dispatchEvent(new Event("close"));
}

/**
 * Resolves to true once all earlier transactions on a database are over, or it is gone.
 *
 * @param {string} name
 * @returns {Promise<boolean>}
 */
function overtake(name) {
  return new Promise((resolve) => {
    const request = indexedDB.open(name);
    request.onerror = (event) => (event.preventDefault(), resolve(false));
    request.onupgradeneeded = () => (request.transaction?.abort(), resolve(true));
    request.onsuccess = () => {
      try {
        const transaction = request.result.transaction([...request.result.objectStoreNames], "readwrite");
        transaction.oncomplete = transaction.onabort = ({ type }) => resolve(type === "complete");
        transaction.objectStore(String(transaction.objectStoreNames[0])).count(0);
        transaction.commit();
      } catch {
        resolve(false);
      }
      request.result.close();
    };
  });
}

/** @param {unknown} error */
export const isStall = (error) => Object(error).name === "TimeoutError";
