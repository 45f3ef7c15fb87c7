// Frees a Web Lock that the browser has granted to a frozen page.
//
// Chromium cannot withdraw a request whose grant is on its way, and a frozen page does not read that grant. The lock
// would stay taken until the page wakes. The page still hears other tabs, so it tells those that wait.

import { locks } from "../browser/lock_manager.js";
import { ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { onAbort } from "../common/waiting.js";
import { probe } from "./lite_tab.js";

/** @import { Tab } from "./lite_tab.js" */

/** How long the browser gets to release what a frozen page has given back, in milliseconds. */
const RELEASING = 200;
/** How long the browser's list of locks is trusted, in milliseconds. After that, the lock may have another holder. */
const FRESH = 200;

/** @type {Set<string>} */
const running = new Set();

/**
 * Does nothing while work with this key runs, so that many requests for one lock cost no more than one.
 *
 * @type {(key: string, work: () => Promise<void>) => Promise<void>}
 */
async function coalesce(key, work) {
  if (running.has(key)) return;
  running.add(key);
  await work().catch(ignore);
  running.delete(key);
}

/**
 * Does both sides' part for one request, until `settled` is aborted.
 *
 * @param {Tab} tab
 * @param {string} name
 * @param {string} suffix Ends the name of the session that a holder of this lock opens when it reads its grant.
 * @param {AbortSignal} settled
 */
export function freeUnreadGrants(tab, name, suffix, settled) {
  const key = `${tab.id}/${name}`;
  onAbort([settled], onAbort([tab.frozen], () => coalesce(key, () => announceFreeze(tab, name))));
  const free = (/** @type {string} */ id) => coalesce(id + key, () => freeFrom(id, tab, name, suffix));
  tab.on((/** @type {any} */ { frozen, id }) => void (frozen === name && free(id)), settled);
}

/** @type {(tab: Tab, name: string) => Promise<void>} */
async function announceFreeze(tab, name) {
  const [announce, awake] = [() => tab.say({ frozen: name, id: tab.id }), new AbortController()];
  tab.on((/** @type {any} */ { ping }) => void (ping === name && announce()), awake.signal);
  announce();
  await tab.resumed;
  awake.abort();
}

/**
 * Steals the lock and releases it at once, which keeps the order of the queue.
 *
 * @type {(frozenId: string, tab: Tab, name: string, suffix: string) => Promise<void>}
 */
async function freeFrom(frozenId, tab, name, suffix) {
  const lockName = `${tab.scope}/${name}`;
  const isUnread = async () => {
    const asked = performance.now();
    const { held = [] } = await locks().query();
    if (performance.now() - asked > FRESH) return false;
    const page = held.find((lock) => lock.name === tab.presence(frozenId))?.clientId;
    const holders = held.filter((lock) => lock.name === lockName);
    const hasRead = held.some((lock) => lock.clientId === page && lock.name?.endsWith(suffix));
    return holders.length > 0 && holders.every((lock) => lock.clientId === page) && !hasRead;
  };
  await sleep(RELEASING);
  if (!(await isUnread())) return;
  // A second thief would rob the next holder. Steals from hung tabs take turns by another lock, so they still work if
  // this page is frozen here.
  await locks().request(`${tab.scope}/unread/${name}`, { ifAvailable: true }, async (turn) => {
    if (turn && (await isUnread())) await probe(lockName, { mode: "exclusive", steal: true });
  });
}
