// Web Locks. A lock has one holder at most among the tabs, and is free the moment that its holder closes, crashes or goes to another page.

import { dataCleared, describe, ignore, lacks, refused } from "../common/errors.js";
import { locks } from "./lock_manager.js";

function manager() {
  if (locks()) return locks();
  throw refused(
    globalThis.isSecureContext === false
      ? "Web Locks need a secure context (https or localhost)"
      : lacks("Web Locks, which tabs need to assign seats and detect closed tabs"),
  );
}

/**
 * Requests a lock, with the options of `navigator.locks.request`. Resolves to `undefined` where it was not available. Otherwise the lock is held
 * until `release` is called; `lost` is aborted if the browser takes it away, which scripts can make it do.
 *
 * @returns {Promise<{ release: () => void, lost: AbortSignal } | undefined>}
 */
export function acquire(name, options = {}) {
  return new Promise((resolve, reject) => {
    const lost = new AbortController();
    const hold = (granted) => {
      if (!granted) return resolve(undefined);
      if (options.signal?.aborted) return reject(options.signal.reason);
      return new Promise((release) => resolve({ release: () => release(undefined), lost: lost.signal }));
    };
    const used = manager();
    used.request(name, options, hold).catch((error) => {
      // Unlike a refusal, this lets a member join again.
      if (used !== locks() && !options.signal?.aborted) reject(dataCleared("this site's data was deleted; join again"));
      reject(options.signal?.aborted ? options.signal.reason : refused(`Web Lock request failed: ${describe(error)}`));
      lost.abort();
    });
  });
}

/** Calls a function once nobody holds a lock alone, unless the signal is aborted before. All who watch it are called at once. */
export function whenFree(name, call, signal) {
  acquire(name, { mode: "shared", signal }).then((lock) => {
    lock?.release();
    if (!signal.aborted) call();
    // An error means that this page is on its way out itself.
  }, ignore);
}

/** Whether nobody holds a lock alone at this moment. */
export async function isFree(name) {
  const lock = await acquire(name, { mode: "shared", ifAvailable: true });
  lock?.release();
  return Boolean(lock);
}

/** Says something to all tabs, now and later, until the signal is aborted or this page is gone: a lock of that name is held. */
export function post(name, signal) {
  acquire(name, { mode: "shared", signal }).then((lock) => {
    if (signal.aborted) lock?.release();
    signal.addEventListener("abort", () => lock?.release());
  }, ignore);
}

/** The locks that are held whose names begin so: the `rest` of each name, and the `page` that holds it. */
export async function held(prefix) {
  try {
    const { held = [] } = await manager().query();
    const wanted = held.filter(({ name }) => name?.startsWith(prefix));
    return wanted.map(({ name = "", clientId }) => ({ rest: name.slice(prefix.length), page: clientId }));
  } catch {
    return [];
  }
}
