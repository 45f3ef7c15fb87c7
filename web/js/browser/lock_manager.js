// The Web Locks that every module must use instead of `navigator.locks`.
//
// When a site's data is cleared, Chromium starts a new set of Web Locks. A page or worker that has already used a lock
// stays with the old set, so it and a newer page could both hold one lock. A new frame or worker gets the current set,
// and can lend it. See `docs/internals/web-locks.md`.

import { PaxosError, dataCleared, ignore } from "../common/errors.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { frameLender, workerLender } from "./lock_lenders.js";

/** @import { Lender } from "./lock_lenders.js" */

/** @type {Lender | undefined} Set once this realm's own locks have turned out to be outdated. */
let lender;
/** @type {AbortController | undefined} Made on first use, because older workerd forbids that at the top level. */
let replaced;
const untilReplaced = () => (replaced ??= new AbortController()).signal;
/** @type {Promise<AbortSignal | undefined>} */
let lastCheck = Promise.resolve(undefined);
/** @type {Map<string, string>} The ID of each cluster's data when this realm first joined it. */
const firstIds = new Map();
/** @type {Map<string, typeof lastCheck>} The pending checks, by the ID of a cluster's data. */
const checks = new Map();
/** @type {WeakSet<object>} The reasons for leaving a set. They do not show that the member's own data is gone. */
export const replacements = new WeakSet();

const outdated = () =>
  new PaxosError("Outdated", "this site's data was deleted, and with it these Web Locks: restart this worker");

/** @returns {LockManager} */
export const locks = () => lender?.locks ?? globalThis.navigator?.locks;

/** @param {Lender} [next] */
function replace(next) {
  const [before, users] = [lender, replaced];
  [lender, replaced] = [next, undefined];
  const reason = dataCleared("this site's data was deleted, and with it these Web Locks; join again");
  replacements.add(reason);
  users?.abort(reason);
  before?.close();
  next?.ended.addEventListener("abort", () => lender === next && replace());
}

/** @param {Lender} fresh Whether it sees a lock that is held through `locks()`. */
function sharesLocks(fresh) {
  const name = `paxoskv-probe/${crypto.randomUUID()}`;
  return locks().request(name, {}, async () => (await fresh.locks.query()).held?.some((lock) => lock.name === name));
}

/** Switches to the current set. Resolves to a signal for its replacement, unless there is no way to see it. */
async function check() {
  /** @type {Lender | undefined} */
  let fresh;
  const { document } = globalThis;
  try {
    // Frameworks that hydrate a whole document tolerate a frame in its head, but routers may remove one from there.
    fresh = document ? frameLender(document.head ?? document.documentElement) : workerLender();
    const used = untilReplaced();
    if (await sharesLocks(fresh)) return used;
    replace(document ? frameLender(document.documentElement) : fresh);
    return untilReplaced();
  } catch {
    return undefined;
  } finally {
    if (fresh !== lender) fresh?.close();
  }
}

/** The application may remove a frame at any time, so a page's check is repeated once. */
const checkInTurn = () =>
  (lastCheck = lastCheck.then(async () => (await check()) ?? (globalThis.document && check())));

/** @param {string} dataId Members that join together share a check, so that they also take seats together. */
function checkTogether(dataId) {
  if (!checks.has(dataId)) checks.set(dataId, checkInTurn().finally(() => checks.delete(dataId)));
  return checks.get(dataId);
}

/** Other browsers keep one set. */
const mayBeOutdated = () => Boolean(locks()) && /Chrome\//.test(navigator.userAgent);

/**
 * Whether the `close` event of a database means that holders must stop at once. A page with a new set of locks would
 * otherwise get theirs while they are still checking their data.
 *
 * @param {Event} event
 */
export const endsLocks = ({ isTrusted }) => isTrusted && mayBeOutdated();

/**
 * Makes `locks()` the set that a new page would get. A member calls this after it has opened the database through which
 * it notices a clearing, and before it takes a lock. It must leave once the returned signal is aborted.
 *
 * @param {AbortSignal} [signal]
 * @param {string} [scope] Identifies that database.
 * @param {string} [dataId] Changes when it is deleted.
 * @returns {Promise<AbortSignal>}
 */
export async function renewLocks(signal, scope = "", dataId = undefined) {
  if (!mayBeOutdated()) return untilReplaced();
  if (dataId && !firstIds.has(scope)) firstIds.set(scope, dataId);
  const current = await unlessAborted(dataId ? checkTogether(dataId) : checkInTurn(), signal);
  if (!current && dataId && dataId !== firstIds.get(scope)) throw outdated();
  const used = current ?? untilReplaced();
  used.throwIfAborted();
  return used;
}

/**
 * Makes members that have missed a clearing check their set, and does the same for later members until `over`.
 *
 * @param {string} name A lock that this member holds exclusively.
 * @param {AbortSignal} over
 */
export function compareLocks(name, over) {
  if (!mayBeOutdated()) return;
  const channel = new BroadcastChannel("paxoskv-locks");
  /** @type {unknown} */
  let missed;
  /** @param {string} announced */
  const compare = async (announced) => {
    const { held = [] } = await locks().query();
    // Members watch each other by asking to share that lock, which the wrong set grants.
    const names = held.map((lock) => lock.mode === "exclusive" && lock.name);
    if (over.aborted || names.includes(announced)) return;
    // A lock that is announced again was not merely released.
    if (!(await checkInTurn()) && announced === missed) replaced?.abort(outdated());
    missed = announced;
    // The other member may be the one with the old set. A page that was frozen may not have its lock back yet.
    if (!over.aborted && names.includes(name)) channel.postMessage(name);
  };
  channel.onmessage = ({ data }) => compare(data).catch(ignore);
  channel.postMessage(name);
  onAbort([over], () => channel.close());
}
