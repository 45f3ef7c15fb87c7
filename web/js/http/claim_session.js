// The session that "paxoskv/http" opens for one lock or leadership.
//
// Since the client knows it before the request, it renews it while it waits, so a frozen client's request expires. It
// also opens the next one in advance. A lock and its release then take one round trip each.

import { now } from "./expiry.js";
import { FALLBACK, Opener } from "./opener.js";
import { HttpError, either, isAbsent, isTransient, isUnknownParameter } from "./request.js";
import { renew } from "./session.js";
import { every } from "./timers.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./expiry.js").Moment} Moment
 * @typedef {import("./opener.js").Opened} Opened
 * @typedef {{ token: number, session: string, ttl_ms: number, sent?: Moment }} Grant `sent`: only for `request=own`.
 * @typedef {(parameters?: Record<string, string>) => Promise<Grant>} Send
 */

/** The statuses with which a gateway refuses parameters that it does not know. The request has had no effect. */
const REFUSALS = [400, 403, 404, 405, 406, 422];

/** @type {WeakMap<Nodes, number>} Until when a client leaves out the parameters that an older node has refused. */
const fallsBackUntil = new WeakMap();

/** @type {WeakMap<Nodes, Opener>} */
const openers = new WeakMap();

/** @type {(nodes: Nodes) => boolean} */
const fallsBack = (nodes) => performance.now() < (fallsBackUntil.get(nodes) ?? 0);

/** @type {(nodes: Nodes) => undefined} */
const fallBack = (nodes) => void fallsBackUntil.set(nodes, performance.now() + FALLBACK);

/** @type {(error: unknown) => boolean} Whether the request might succeed without `request` and `renew`. */
const isRefusal = (error) => error instanceof HttpError && REFUSALS.includes(error.status ?? 0) && !isAbsent(error);

/**
 * Both the session and the claim without one have failed. The claim has probably reached no node, and a grant would
 * expire, so the call retries as if it had not been sent.
 */
export class Outage extends HttpError {
  /** @param {HttpError} error The claim's. */
  constructor({ code, message, status, outcomeUnknown }) {
    super({ code, detail: message }, status);
    this.mayHaveActed = outcomeUnknown;
  }
}

/** @type {(nodes: Nodes, send: Send) => Promise<Grant>} A grant shows that only the parameters were refused. */
async function sendAfterRefusal(nodes, send) {
  const grant = await send();
  fallBack(nodes);
  return grant;
}

/** @type {(opener: Opener, send: Send, signal?: AbortSignal) => Promise<Grant>} Has the node open the session. */
async function sendWithoutSession(opener, send, signal) {
  try {
    const grant = await send();
    opener.noteBypass();
    return grant;
  } catch (error) {
    if (error instanceof HttpError && error.code === "Taken") opener.noteBypass();
    const isUnreachable = isTransient(error) && ["Closed", "Refused"].includes(error.code);
    throw isUnreachable && !opener.isBlocked && !signal?.aborted ? new Outage(error) : error;
  }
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
  const stopRenewing = every(ttl / 4, () => renewOnce().catch(() => {}));
  try {
    const grant = await send({ session: id, request: "own", renew: "false" });
    return { ...grant, sent };
  } finally {
    stopRenewing();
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
  if (fallsBack(nodes)) return send();
  const opener = openers.get(nodes) ?? new Opener(nodes);
  openers.set(nodes, opener);
  const spare = opener.takeSpare(options.ttl);
  const session = spare ?? (await opener.open(options));
  if (!session) return sendWithoutSession(opener, send, options.signal);
  const granted = sendRenewing(nodes, session, options.signal, send);
  opener.replace(session, options.ttl);
  try {
    return await granted;
  } catch (error) {
    if (isUnknownParameter(error)) fallBack(nodes);
    if (isRefusal(error)) return sendAfterRefusal(nodes, send);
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
  if (fallsBack(nodes)) return send();
  try {
    return await send({ renew: "false" });
  } catch (error) {
    if (isUnknownParameter(error)) fallBack(nodes);
    if (!isRefusal(error)) throw error;
  }
  return sendAfterRefusal(nodes, send);
}

/**
 * Releases the claim of a session that was opened for it. An older node or a gateway may need the token instead.
 *
 * @type {(send: (parameters: object) => Promise<unknown>, byToken: object) => Promise<unknown>}
 */
export const releaseOwn = (send, byToken) =>
  send({ request: "own" }).catch((error) => (isRefusal(error) ? send(byToken) : Promise.reject(error)));
