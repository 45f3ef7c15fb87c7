// Seats among the tabs of an origin. Each seat is a Web Lock.

import { onAbort } from "../common/waiting.js";
import { Channel, once } from "./channel.js";
import { afterHide } from "./page.js";
import { acquire, held } from "./web_locks.js";

const prefixOf = (cluster) => `paxoskv/${cluster}/seat/`;

/** On this channel a tab says which seats it would take, one of them. */
const requestsOf = (cluster) => `paxoskv/${cluster}/wishes`;

/**
 * Requests a seat. It is held until `release` is called; `lost` is aborted if another tab takes it by force. A page that goes away gives the seat
 * up, even where the browser keeps the page for going back: the next tab need not wait for that.
 */
async function request(cluster, seat, options) {
  const lock = await acquire(prefixOf(cluster) + seat, options);
  if (!lock) return undefined;
  const released = new AbortController();
  const release = () => (released.abort(), lock.release());
  afterHide(release, released.signal);
  return { seat, release, released: released.signal, lost: lock.lost };
}

/** Takes the first of these seats that is free, if one is. */
export async function tryLowest(cluster, seats) {
  for (const seat of seats) {
    const lock = await request(cluster, seat, { ifAvailable: true });
    if (lock) return lock;
  }
  return undefined;
}

/** Takes a seat from a tab that does nothing. Its store fails for that tab once it is opened here. */
export const takeByForce = (cluster, seat) => request(cluster, seat, { steal: true });

/**
 * Waits for the first of these seats that becomes free, and asks a tab that holds several for one. Tabs get seats in the order in which they began
 * to wait.
 */
export async function waitForAny(cluster, seats, signal) {
  const over = new AbortController();
  const stop = onAbort([signal], (reason) => over.abort(reason));
  const take = async (seat) => {
    const lock = await request(cluster, seat, { signal: over.signal });
    // A second seat that becomes free in the same instant is released again.
    if (over.signal.aborted) lock?.release();
    over.signal.throwIfAborted();
    over.abort();
    return lock;
  };
  const requests = seats.map(take);
  // A tab that gives one up must find that somebody waits.
  once(requestsOf(cluster), (channel) => channel.post(seats.join(" ")));
  try {
    return await Promise.any(requests);
  } catch ({ errors: [error] }) {
    throw error;
  } finally {
    stop();
  }
}

/** The pages that hold seats, once for each seat. */
export const holders = async (cluster) => (await held(prefixOf(cluster))).map(({ page }) => page);

/** Calls a function with the seats that another tab would take, one of them, until the signal is aborted. */
export function onRequest(cluster, call, signal) {
  const channel = new Channel(requestsOf(cluster), (message) => call(String(message).split(" ").map(Number)));
  onAbort([signal], () => channel.close());
}
