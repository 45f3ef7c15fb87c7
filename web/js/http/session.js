// Sessions of "paxoskv/http". The client relies on one until a TTL after it sent the last successful renewal.

import { DISPOSE } from "../common/dispose.js";
import { warnOfOptions } from "../common/ignored.js";
import { sleep } from "../common/sleep.js";
import { GRACE, LONGEST, PATIENCE, backoff, hasTimeToRetry } from "./call.js";
import { Expiry } from "./expiry.js";
import { lacking, readText } from "./options.js";
import { HttpError, ignoreAbsent, isAbsent, query, time } from "./request.js";
import { once } from "./timers.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./expiry.js").Moment} Moment
 * @typedef {{ ttl?: number, timeout?: number, signal?: AbortSignal }} Options
 */

/** The default time for a renewal or a release, in milliseconds. */
const TIMEOUT = 10_000;

/** The share of a TTL by which the cluster's clocks may run faster than this one. */
const DRIFT = 0.001;

/**
 * For each live session that was opened here, the locks and leaderships that are requested or held through it.
 *
 * @type {Map<string, Set<{ path: string, what: string, isUnanswered?: boolean }>>}
 */
export const claimsOf = new Map();

/** @param {unknown} session A session of any entry point, or its ID. */
export const idOf = (session) => readText(Object(session).id ?? session, "session");

/** @param {string} id */
const pathOf = (id) => `/v1/sessions/${encodeURIComponent(id)}`;

/**
 * Sends an idempotent request about a session. Several nodes get their turn within the TTL, even if some are frozen.
 *
 * @param {Nodes} nodes
 * @param {string} id
 * @param {string} method
 * @param {string} path
 * @param {Options} options
 */
export function insist(nodes, id, method, path, { ttl = TIMEOUT, timeout = TIMEOUT, signal }) {
  // The cluster holds a session whose ID has 0 in the middle. Any other is known only to the node that opened it.
  const plan = { gap: Math.min(ttl / 8, 2000), limit: timeout, isLocal: id.split(".")[1] !== "0" };
  return nodes.hedge({ method, path, signal }, plan);
}

/**
 * @param {Nodes} nodes
 * @param {string} id
 * @param {Options} options
 * @returns {Promise<{ ttl: number, sent: Moment }>}
 */
export async function renew(nodes, id, options) {
  try {
    const { body, sent } = await insist(nodes, id, "PUT", pathOf(id), options);
    return { ttl: body.ttl_ms, sent };
  } catch (error) {
    throw isAbsent(error) ? new HttpError({ code: "LeaseEnded", detail: `session ${id} has ended` }, 404) : error;
  }
}

/**
 * @param {Nodes} nodes
 * @param {string} id
 * @param {Options} options
 */
export async function end(nodes, id, options) {
  await insist(nodes, id, "DELETE", pathOf(id), options).catch(ignoreAbsent);
}

/**
 * @param {Nodes} nodes
 * @param {Options} options
 */
export async function open(nodes, { ttl, timeout, signal }) {
  const wait = timeout === undefined ? undefined : Math.min(Math.max(timeout, 1000), LONGEST);
  const path = `/v1/sessions${query({ ttl: time(ttl), wait: time(wait) })}`;
  const request = { method: "POST", path, signal, limit: (timeout ?? PATIENCE) + GRACE };
  const deadline = performance.now() + (timeout ?? Infinity);
  const left = () => Math.min(deadline - performance.now(), PATIENCE);
  let opened;
  // If a failed attempt did open a session, that one holds nothing and expires.
  for (let failures = 0; ; failures++) {
    try {
      opened = await nodes.send(failures === 0 ? request : { ...request, limit: Math.max(left(), 0) + GRACE });
      break;
    } catch (/** @type {any} */ error) {
      const mayMove = failures === 0 && error?.outcomeUnknown && left() > 0;
      if (mayMove && (await nodes.canRecover(error, left(), signal))) continue;
      if (!hasTimeToRetry(nodes, error, timeout, deadline)) throw error;
      await sleep(backoff(failures, deadline), signal);
    }
  }
  const session = await resume(nodes, opened.session, { ttl: opened.ttl_ms, timeout, signal });
  claimsOf.set(session.id, new Set());
  session.ended.then(() => claimsOf.delete(session.id));
  return session;
}

/**
 * @param {Nodes} nodes
 * @param {string} id
 * @param {Options} options
 */
export const resume = async (nodes, id, options) =>
  new Session(nodes, new Renewals(nodes, id, await renew(nodes, id, options), `session ${id} has ended`));

/** Renews a session until it is lost or `stop` is called. */
export class Renewals {
  #nodes;
  #stopped = new AbortController();
  /** @type {(() => void) | undefined} */
  #cancelTimer;

  /**
   * @param {Nodes} nodes
   * @param {string} id
   * @param {{ ttl: number, sent: Moment }} first A successful renewal.
   * @param {string} detail The message for a loss.
   */
  constructor(nodes, id, { ttl, sent }, detail) {
    this.#nodes = nodes;
    this.id = id;
    this.ttl = ttl;
    this.expiry = new Expiry(ttl * (1 - DRIFT), new HttpError({ code: "LeaseEnded", detail }));
    nodes.onLeave(() => this.expiry.expire(), this.#stopped.signal);
    this.expiry.signal.addEventListener("abort", () => this.stop());
    this.expiry.renewed(sent);
    this.#schedule(sent.steady);
  }

  stop() {
    this.#cancelTimer?.();
    this.#stopped.abort();
    this.expiry.stop();
  }

  /** @param {number} last When the previous renewal was sent, by the steady clock. */
  #schedule(last) {
    if (this.#stopped.signal.aborted) return;
    this.#cancelTimer = once(Math.max(0, last + this.ttl / 4 - performance.now()), () => this.#renew());
  }

  async #renew() {
    const started = performance.now();
    try {
      this.expiry.signal.throwIfAborted();
      const { sent } = await renew(this.#nodes, this.id, { ttl: this.ttl, signal: this.#stopped.signal });
      this.expiry.renewed(sent);
      this.#schedule(sent.steady);
    } catch (error) {
      if (error instanceof HttpError && error.code === "LeaseEnded") this.expiry.expire();
      else this.#schedule(started);
    }
  }
}

export class Session {
  #nodes;
  #expiry;

  /**
   * @param {Nodes} nodes
   * @param {Renewals} renewals
   */
  constructor(nodes, { id, ttl, expiry }) {
    this.#nodes = nodes;
    this.#expiry = expiry;
    this.id = id;
    this.ttl = ttl;
    this.signal = expiry.signal;
    this.signal.throwIfAborted();
    /** @type {Promise<void>} */
    this.ended = new Promise((resolve) => this.signal.addEventListener("abort", () => resolve()));
  }

  get state() {
    return this.signal.aborted ? "ended" : "active";
  }

  /** @param {unknown} [options] */
  close(options) {
    warnOfOptions("close", options);
    return end(this.#nodes, this.detach(), { ttl: this.ttl });
  }

  [DISPOSE]() {
    return this.signal.aborted ? Promise.resolve() : this.close();
  }

  detach() {
    this.#expiry.expire();
    return this.id;
  }

  toString() {
    return this.id;
  }

  toJSON() {
    return this.id;
  }
}

lacking(Session.prototype, { iterations: ["states"] });
