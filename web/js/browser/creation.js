// Creates IndexedDB databases so that a frozen page blocks no other.
//
// Nobody can open a new database until the page that creates it has handled `upgradeneeded`, which a frozen page does
// not. Such a request cannot be withdrawn, but it ends with its frame.

import { ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";

/** How long to wait for the list of databases and for the frame, in milliseconds. A clearing can swallow either. */
const [LISTING, CREATING] = [100, 3_000];

/**
 * Call this before opening a database. It may leave the creation to the opening, so that needs `make` too.
 *
 * @param {string} name
 * @param {number | undefined} version
 * @param {(request: IDBOpenDBRequest) => void} make Handles `upgradeneeded`.
 */
export async function createIfMissing(name, version, make) {
  const { document } = globalThis;
  if (!document?.head || !("onfreeze" in document)) return;
  // In a frozen page, this waits until it wakes.
  const all = await Promise.race([indexedDB.databases().catch(ignore), sleep(LISTING)]);
  if (Array.isArray(all) && all.some((found) => found.name === name)) return;
  const [frame, over] = [document.head.appendChild(document.createElement("iframe")), new AbortController()];
  const isFrozen = await new Promise((resolve, reject) => {
    const view = /** @type {Window} */ (frame.contentWindow);
    // The application may remove the frame.
    view.onpagehide = ({ persisted }) => persisted || resolve(false);
    const request = view.indexedDB.open(name, version);
    request.onupgradeneeded = () => make(request);
    request.onsuccess = () => resolve(false);
    request.onerror = () => reject(request.error);
    document.addEventListener("freeze", resolve, { signal: over.signal });
    setTimeout(resolve, CREATING);
  }).finally(() => (over.abort(), frame.remove()));
  if (isFrozen) await createIfMissing(name, version, make);
}
