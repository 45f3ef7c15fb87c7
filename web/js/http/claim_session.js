// The session that "paxoskv/http" opens for one lock or leadership.
//
// Since the client knows it before the request, it renews it while it waits, so a frozen client's request expires. It
// also opens the next one in advance. A lock and its release then take one round trip each.

import { GRACE } from "./call.js";
import { now } from "./expiry.js";
import { HttpError, either, isTransient, isUnknownParameter, query, time } from "./request.js";
import { renew } from "./session.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./expiry.js").Moment} Moment
 * @typedef {{ id: string, ttl: number, sent: Moment }} Opened `sent`: when the last successful renewal was sent.
 * @typedef {{ token: number, session: string, ttl_ms: number, sent?: Moment }} Grant `sent`: only for `request=own`.
 * @typedef {(parameters?: Record<string, string>) => Promise<Grant>} Send
 */

/** How long a client leaves out the parameters that an older node has refused, in milliseconds. */
const FALLBACK = 60_000;

/** The longest TTL of a session that is opened in advance, in milliseconds. A client that exits leaves it to expire. */
const MAX_SPARE_TTL = 30_000;

/** The time for opening one in advance, in milliseconds. The request keeps a script from exiting. */
const SPARE_TIMEOUT = 2000;

/** The lowest number in the ID of a session for a claim. */
const FOR_CLAIM = 2 ** 32;

/** @type {WeakMap<Nodes, number>} */
const fallsBackUntil = new WeakMap();

/** @type {WeakMap<Nodes, Opened & { requestedTtl?: number }>} */
const spares = new WeakMap();

/** @type {WeakSet<Nodes>} The clients that are opening a spare. */
const opening = new WeakSet();

/** @type {(nodes: Nodes) => boolean} */
const fallsBack = (nodes) => performance.now() < (fallsBackUntil.get(nodes) ?? 0);

/** @type {(nodes: Nodes) => undefined} */
const fallBack = (nodes) => void fallsBackUntil.set(nodes, performance.now() + FALLBACK);

/** @type {(sent: Moment) => number} In milliseconds, by the clock that has run further. */
export const age = (sent) => Math.max(performance.now() - sent.steady, Date.now() - sent.wall);

/**
 * Resolves to `undefined` if the node opens no such session. A request without one then reports any lasting error.
 *
 * @param {Nodes} nodes
 * @param {{ ttl?: number, timeout: number, signal?: AbortSignal }} options
 * @returns {Promise<Opened | undefined>}
 */
async function open(nodes, { ttl, timeout, signal }) {
  const path = `/v1/sessions${query({ claim: true, ttl: time(ttl), wait: time(Math.max(timeout, 1000)) })}`;
  const [sent, limit] = [now(), timeout + GRACE];
  try {
    const opened = await nodes.send({ method: "POST", path, signal, limit, onWarning() {} });
    const isForClaim = Number(opened?.session?.split(".")[2]) >= FOR_CLAIM;
    return isForClaim ? { id: opened.session, ttl: opened.ttl_ms, sent } : fallBack(nodes);
  } catch (error) {
    if (signal?.aborted || !(error instanceof HttpError)) throw error;
    // A session that nobody knows of holds nothing.
    if (isTransient(error)) throw Object.assign(error, { outcomeUnknown: false });
    return isUnknownParameter(error) ? fallBack(nodes) : undefined;
  }
}

/** @type {(nodes: Nodes, requestedTtl: number | undefined) => Promise<void>} */
async function openSpare(nodes, requestedTtl) {
  if (opening.has(nodes)) return;
  opening.add(nodes);
  const opened = await open(nodes, { ttl: requestedTtl, timeout: SPARE_TIMEOUT }).catch(() => undefined);
  opening.delete(nodes);
  if (opened) spares.set(nodes, { ...opened, requestedTtl });
}

/** @type {(nodes: Nodes, requestedTtl: number | undefined) => Opened | undefined} */
function takeSpare(nodes, requestedTtl) {
  const spare = spares.get(nodes);
  if (!spare || spare.requestedTtl !== requestedTtl) return undefined;
  spares.delete(nodes);
  return age(spare.sent) < spare.ttl * 0.9 ? spare : undefined;
}

/**
 * Sends the request, and renews its session until that is answered.
 *
 * @param {Nodes} nodes
 * @param {Opened} session
 * @param {AbortSignal | undefined} signal
 * @param {Send} send
 * @returns {Promise<Grant>}
 */
async function sendRenewing(nodes, { id, ttl }, signal, send) {
  const answered = new AbortController();
  let sent = now();
  const renewOnce = async () => {
    const renewed = await renew(nodes, id, { ttl, timeout: ttl, signal: either(signal, answered.signal) });
    if (renewed.sent.steady > sent.steady) sent = renewed.sent;
  };
  // The node reports a session that has ended, and an outage does not count towards its TTL.
  const timer = setInterval(() => renewOnce().catch(() => {}), ttl / 4);
  try {
    const grant = await send({ session: id, request: "own", renew: "false" });
    return { ...grant, sent };
  } finally {
    clearInterval(timer);
    answered.abort();
  }
}

/**
 * Makes one attempt at a claim, in a session of its own.
 *
 * @param {Nodes} nodes
 * @param {{ ttl?: number, timeout: number, queues: boolean, signal?: AbortSignal }} options
 * @param {Send} send
 * @returns {Promise<Grant>}
 */
export async function inClaimSession(nodes, options, send) {
  const spare = takeSpare(nodes, options.ttl);
  const session = spare ?? (fallsBack(nodes) ? undefined : await open(nodes, options));
  if (!session) return send();
  const granted = sendRenewing(nodes, session, options.signal, send);
  if (session.ttl <= MAX_SPARE_TTL) openSpare(nodes, options.ttl);
  try {
    return await granted;
  } catch (error) {
    if (isUnknownParameter(error)) {
      fallBack(nodes);
      return send();
    }
    if (!(error instanceof HttpError) || error.code !== "LeaseEnded") throw error;
    // The client was paused or cut off, or a thief has ended the request. The caller queues again.
    if (options.queues) throw new HttpError({ code: "Taken", detail: "the wait was interrupted" }, error.status);
    if (spare) return send();
    throw error;
  }
}

/**
 * Makes one attempt at a claim, in a session that this client keeps renewing.
 *
 * @type {(nodes: Nodes, send: Send) => Promise<Grant>}
 */
export async function inRenewedSession(nodes, send) {
  try {
    if (!fallsBack(nodes)) return await send({ renew: "false" });
  } catch (error) {
    if (!isUnknownParameter(error)) throw error;
    fallBack(nodes);
  }
  return send();
}

/**
 * Releases the claim of a session that was opened for it. A node of the previous release needs the token instead.
 *
 * @type {(send: (parameters: object) => Promise<unknown>, byToken: object) => Promise<unknown>}
 */
export const releaseOwn = (send, byToken) =>
  send({ request: "own" }).catch((error) => (isUnknownParameter(error) ? send(byToken) : Promise.reject(error)));
