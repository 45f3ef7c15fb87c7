// Opens the sessions of `claim_session.js`, and learns whether `POST /v1/sessions` reaches a node at all.
//
// A claim does not need that route, so a proxy may lack it, and then answer with anything or nothing. No failure of it
// may therefore fail a claim, except a node's own report of an outage.

import { after } from "../common/sleep.js";
import { GRACE } from "./call.js";
import { now } from "./expiry.js";
import { CLUSTER_ID } from "./identity.js";
import { HttpError, isTransient, query, time } from "./request.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./expiry.js").Moment} Moment
 * @typedef {{ id: string, ttl: number, sent: Moment }} Opened `sent`: when the last successful renewal was sent.
 * @typedef {{ ttl?: number, timeout: number, signal?: AbortSignal }} Options
 */

/** How long a client does without a blocked route, in milliseconds. */
const FALLBACK = 60_000;

/** The longest TTL of a session that is opened in advance, in milliseconds. A client that exits leaves it to expire. */
const MAX_SPARE_TTL = 30_000;

/** The time for a request that no call depends on, in milliseconds. It keeps a script from exiting. */
const BACKGROUND_TIMEOUT = 2000;

/** The shortest `wait` that a node accepts, in milliseconds. */
const SHORTEST_WAIT = 1000;

/** The lowest number in the ID of a session for a claim. */
const FOR_CLAIM = 2 ** 32;

/** @type {(sent: Moment) => number} In milliseconds, by the clock that has run further. */
export const age = (sent) => Math.max(performance.now() - sent.steady, Date.now() - sent.wall);

export class Opener {
  #nodes;
  /**
   * Calls wait briefly for an unknown route, and never for a blocked one. An interrupted one was open until its last
   * request, which may only have met a node that failed.
   *
   * @type {"unknown" | "open" | "interrupted" | "blocked"}
   */
  #route = "unknown";
  /** When the last request was sent, by the steady clock. */
  #triedAt = 0;
  /** @type {(Opened & { requestedTtl?: number }) | undefined} */
  #spare;
  #isOpeningSpare = false;

  /** @param {Nodes} nodes */
  constructor(nodes) {
    this.#nodes = nodes;
  }

  get isBlocked() {
    return this.#route === "blocked";
  }

  /** Records that a node has answered a claim for which `open` had failed, so the cause was not an outage. */
  noteBypass() {
    if (this.#route === "unknown") this.#route = "blocked";
    if (this.#route === "interrupted") this.#route = "unknown";
  }

  /**
   * Resolves to `undefined` if the claim is to be sent without a session. That request reports any lasting error.
   *
   * @param {Options} options
   * @returns {Promise<Opened | undefined>}
   */
  async open(options) {
    if (this.#route === "open") return this.#openKnown(options);
    if (this.#route !== "blocked") return this.#openUnknown(options);
    if (performance.now() - this.#triedAt >= FALLBACK) this.#openSpare(undefined);
    return undefined;
  }

  /** @param {Options} options */
  async #openKnown(options) {
    const deadline = performance.now() + options.timeout;
    const opened = await this.#request(options, Math.max(options.timeout, SHORTEST_WAIT));
    // A claim that is sent this late could be granted after its call has given up.
    if (!opened && performance.now() > deadline + GRACE / 2) throw this.#nodes.timeoutError();
    return opened;
  }

  /**
   * Asks the node to answer soon even without a quorum, so that silence points to a proxy.
   *
   * @param {Options} options
   */
  async #openUnknown(options) {
    const deadline = performance.now() + options.timeout;
    // Half of the time is left for the claim.
    const limit = Math.min(SHORTEST_WAIT + GRACE, (options.timeout + GRACE) / 2);
    let timer;
    /** @type {Promise<undefined>} */
    const silence = new Promise((resolve) => (timer = after(limit, () => resolve(undefined))));
    try {
      return await Promise.race([this.#request({ ...options, timeout: BACKGROUND_TIMEOUT }, SHORTEST_WAIT), silence]);
    } catch (error) {
      const timeout = deadline - performance.now();
      const needsLonger = error instanceof HttpError && ["Timeout", "NoQuorum"].includes(error.code);
      if (!needsLonger || timeout <= 0) throw error;
      return this.#openKnown({ ...options, timeout });
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * @param {Options} options
   * @param {number} wait The node's time limit, in milliseconds.
   * @returns {Promise<Opened | undefined>}
   */
  async #request({ ttl, timeout, signal }, wait) {
    const path = `/v1/sessions${query({ claim: true, ttl: time(ttl), wait: time(wait) })}`;
    const request = { method: "POST", path, signal, limit: timeout + GRACE };
    const sent = now();
    this.#triedAt = sent.steady;
    let isFromNode = false;
    const unwrap = async (/** @type {Response} */ response) => {
      isFromNode = response.headers.has(CLUSTER_ID);
      return response;
    };
    try {
      const opened = await this.#nodes.send({ ...request, unwrap });
      if (Number(String(opened?.session).split(".")[2]) >= FOR_CLAIM) {
        this.#route = "open";
        return { id: opened.session, ttl: opened.ttl_ms, sent };
      }
    } catch (error) {
      if (signal?.aborted) throw error;
      if (isFromNode && isTransient(error) && error.status !== undefined) {
        this.#route = "open";
        // A session that nobody knows of holds nothing.
        throw Object.assign(error, { outcomeUnknown: false });
      }
    }
    if (this.#route === "open") this.#route = "interrupted";
    return undefined;
  }

  /** @type {(used: Opened, requestedTtl: number | undefined) => void} Opens the next session in advance. */
  replace(used, requestedTtl) {
    if (used.ttl <= MAX_SPARE_TTL) this.#openSpare(requestedTtl);
  }

  /** @param {number | undefined} requestedTtl */
  async #openSpare(requestedTtl) {
    if (this.#isOpeningSpare) return;
    this.#isOpeningSpare = true;
    const options = { ttl: requestedTtl, timeout: BACKGROUND_TIMEOUT };
    const opened = await this.#request(options, BACKGROUND_TIMEOUT).catch(() => undefined);
    this.#isOpeningSpare = false;
    if (opened) this.#spare = { ...opened, requestedTtl };
  }

  /** @type {(requestedTtl: number | undefined) => Opened | undefined} */
  takeSpare(requestedTtl) {
    const spare = this.#spare;
    if (!spare || spare.requestedTtl !== requestedTtl) return undefined;
    this.#spare = undefined;
    return age(spare.sent) < spare.ttl * 0.9 ? spare : undefined;
  }
}
