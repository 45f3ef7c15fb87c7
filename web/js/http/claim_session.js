// The session that "paxoskv/http" opens for one lock or leadership.
//
// Since the client knows it before the request, it renews it while it waits, so a frozen client's request expires. It
// also opens the next one in advance. A lock and its release then take one round trip each.

import { now } from "./expiry.js";
import { Opener } from "./opener.js";
import { HttpError, either, isTransient } from "./request.js";
import { renew } from "./session.js";
import { every } from "./timers.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./expiry.js").Moment} Moment
 * @typedef {import("./opener.js").Opened} Opened
 * @typedef {{ token: number, session: string, ttl_ms: number, sent?: Moment }} Grant `sent`: only for `request=own`.
 * @typedef {(parameters?: Record<string, string>) => Promise<Grant>} Send
 */

/** @type {WeakMap<Nodes, Opener>} */
const openers = new WeakMap();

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
    if (!(error instanceof HttpError) || error.code !== "LeaseEnded") throw error;
    // The client was paused or cut off, or a thief has ended the request. The caller queues again.
    if (options.queues) throw new HttpError({ code: "Taken", detail: "the wait was interrupted" }, error.status);
    if (spare) return send();
    throw error;
  }
}
