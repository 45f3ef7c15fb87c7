// Failover between the nodes of a "paxoskv/http" client.
//
// A frozen node accepts connections and never responds. A timeout cannot detect that in a request that waits for a lock
// or a change, so the client checks the node's readiness while a request is pending.

import { now } from "./expiry.js";
import { PaxosError, attempt, either, isAbsent, isTransient } from "./http_request.js";

/** @typedef {import("./http_request.js").Request} Request */

/** In milliseconds: how long a node is trusted after a response, and how long it has to answer a readiness check. */
const TRUSTED = 1000;
const SLOW = 2000;

/** The delay after every node has failed, in milliseconds. */
export const RETRY = 100;

export class Nodes {
  #addresses;
  /** @type {Record<string, string>} */
  #headers;
  /** The index of the node to try first. */
  #current = 0;
  #trustedUntil = 0;
  /** @type {Map<number, Promise<number | undefined>>} The pending readiness checks, by the node that each prefers. */
  #checks = new Map();

  /**
   * @param {readonly string[]} addresses
   * @param {string} [pass]
   */
  constructor(addresses, pass) {
    this.#addresses = addresses.map((address) => address.replace(/\/$/, ""));
    this.#headers = pass ? { authorization: `Bearer ${pass}` } : {};
  }

  /**
   * Sends a request to one node after another, but never repeats a write that may have taken effect.
   *
   * @param {Request} request
   */
  async send(request) {
    const done = new AbortController();
    try {
      return await this.open(request, done.signal);
    } finally {
      done.abort();
    }
  }

  /**
   * Like `send`, but supervises the node until `done` is aborted, so that `read` can return a stream.
   *
   * @param {Request} request
   * @param {AbortSignal} done
   * @param {(response: Response) => unknown} [read]
   */
  async open(request, done, read) {
    request.signal?.throwIfAborted();
    // A write cannot move once it is sent, so it must not be what discovers a failed node.
    if (request.method !== "GET" && performance.now() > this.#trustedUntil) await this.findReady(request.signal);
    for (let left = this.#addresses.length - 1; ; left--) {
      const [at, abandon] = [this.#current, new AbortController()];
      const signal = either(request.signal, done, abandon.signal);
      this.#supervise(at, signal, () => abandon.abort());
      try {
        return await this.#attempt(at, { ...request, signal }, read);
      } catch (error) {
        abandon.abort();
        request.signal?.throwIfAborted();
        if (!isTransient(error)) throw error;
        if (this.#current === at) [this.#current, this.#trustedUntil] = [(at + 1) % this.#addresses.length, 0];
        if (error.outcomeUnknown || left === 0) throw error;
      }
    }
  }

  /**
   * Repeats an idempotent request at one node after another, without cancelling slow attempts, until one is answered.
   *
   * @param {Request} request
   * @param {object} plan
   * @param {number} plan.gap The longest time between two attempts, in milliseconds.
   * @param {number} plan.limit The total time, in milliseconds.
   * @param {number} [plan.first] The node to start with.
   * @param {boolean} [plan.isLocal] Whether only one node knows the resource, so that it is absent only if all say so.
   * @param {(response: Response) => unknown} [read]
   * @returns {Promise<{ body: any, at: number, sent: import("./expiry.js").Moment }>}
   */
  async hedge(request, { gap, limit, first = this.#current, isLocal = false }, read) {
    request.signal?.throwIfAborted();
    const [count, done, absentAt] = [this.#addresses.length, new AbortController(), new Set()];
    const signal = either(request.signal, done.signal);
    let failure = new PaxosError({ code: "Timeout", detail: "no node answered in time" });
    /** @type {ReturnType<typeof setTimeout>[]} The time limit and the next attempt. */
    const timers = [];
    let tries = 0;
    return new Promise((resolve, reject) => {
      const schedule = (/** @type {number} */ delay) => {
        clearTimeout(timers[1]);
        if (!signal.aborted) timers[1] = setTimeout(start, delay);
      };
      const start = async () => {
        const [at, sent] = [(first + tries++) % count, now()];
        schedule(gap);
        try {
          const body = await this.#attempt(at, { ...request, signal }, read);
          [this.#current, this.#trustedUntil] = [at, performance.now() + TRUSTED];
          resolve({ body, at, sent });
        } catch (error) {
          if (isTransient(error)) failure = error;
          else if (!isLocal || !isAbsent(error) || absentAt.add(at).size === count) return reject(error);
          schedule(tries % count === 0 ? RETRY : 0);
        }
      };
      signal.addEventListener("abort", () => reject(signal.reason), { once: true });
      timers[0] = setTimeout(() => reject(Object.assign(failure, { outcomeUnknown: true })), limit);
      start();
    }).finally(() => {
      timers.forEach((timer) => clearTimeout(timer));
      done.abort();
    });
  }

  /**
   * Moves to a node that has a quorum. Resolves to `false` if there is none, or no choice.
   *
   * @param {AbortSignal} [signal]
   * @returns {Promise<boolean>}
   */
  async findReady(signal) {
    signal?.throwIfAborted();
    if (this.#addresses.length === 1) return false;
    const own = either(signal);
    return new Promise((resolve, reject) => {
      own.onabort = () => reject(own.reason);
      this.#check(this.#current).then((ready) => resolve(ready !== undefined));
    }).finally(() => (own.onabort = null));
  }

  /**
   * Resolves to a ready node, preferably `first`.
   *
   * @param {number} first
   */
  #check(first) {
    const plan = { gap: SLOW, limit: SLOW * this.#addresses.length, first };
    const check =
      this.#checks.get(first) ??
      this.hedge({ method: "GET", path: "/readyz" }, plan, (response) => response.text())
        .then(({ at }) => at, () => undefined)
        .finally(() => this.#checks.delete(first));
    this.#checks.set(first, check);
    return check;
  }

  /**
   * Until `signal` is aborted, calls `abandon` if the node fails a readiness check that another node passes.
   *
   * @param {number} at
   * @param {AbortSignal} signal
   * @param {() => void} abandon
   */
  #supervise(at, signal, abandon) {
    if (this.#addresses.length === 1 || signal.aborted) return;
    const timer = setInterval(async () => {
      if (at === this.#current && performance.now() < this.#trustedUntil) return;
      if (((await this.#check(at)) ?? at) !== at && !signal.aborted) abandon();
    }, TRUSTED);
    signal.addEventListener("abort", () => clearInterval(timer), { once: true });
  }

  /**
   * @param {number} at
   * @param {Request} request
   * @param {(response: Response) => unknown} [read]
   */
  async #attempt(at, request, read) {
    const headers = { ...this.#headers, ...request.headers };
    const body = await attempt(String(this.#addresses[at]), { ...request, headers }, read);
    if (at === this.#current) this.#trustedUntil = performance.now() + TRUSTED;
    return body;
  }
}
