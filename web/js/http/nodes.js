// Failover between the nodes of a "paxoskv/http" client.
//
// A frozen node accepts connections and never responds. A timeout cannot detect that in a request that waits for a lock
// or a change, so the client checks the node's readiness while a request is pending.
//
// A renewal also goes to the next node after an eighth of the TTL, or 2 s if that is less. While a call has time left,
// the other nodes get up to a minute to report that they are ready.

import { Drain } from "../common/drain.js";
import { after } from "../common/sleep.js";
import { unlessAborted } from "../common/waiting.js";
import { warn } from "../common/warn.js";
import { Contact, TRUSTED } from "./contact.js";
import { now } from "./expiry.js";
import { CLUSTER_ID, Identity, MixedClusters } from "./identity.js";
import { HttpError, attempt, either, isAbsent, isTransient } from "./request.js";
import { every, once } from "./timers.js";
import { Codec } from "./values.js";

/** @typedef {import("./request.js").Request} Request */

/** How long a node has to answer a readiness check, in milliseconds. */
const SLOW = 2000;

/** The longest readiness check, in milliseconds: as long as a request without a timeout may take. */
const LONGEST_CHECK = 60_000;

/** The delay after every node has failed, in milliseconds. */
export const RETRY = 100;

/** The fewest attempts at a request that reaches no node, since one address may be a load balancer for several. */
const ATTEMPTS = 3;

const left = () => new HttpError({ code: "Closed", detail: "this client has left: connect again" });

export class Nodes {
  hasLeft = false;
  drain = new Drain((code, detail) => new HttpError({ code, detail }));
  #addresses;
  #contacts;
  /** @type {Record<string, string>} */
  #headers;
  /** The index of the node to try first. */
  #current = 0;
  #trustedUntil = 0;
  /** @type {Map<number, Promise<number | undefined>>} The pending readiness checks, by the node that each prefers. */
  #checks = new Map();
  /** The number of calls that wait for a readiness check. */
  #waiting = 0;
  #left = new AbortController();
  /** @type {Promise<void> | undefined} */
  #survey;
  /** Whether a node has reported that it has no quorum, until a request succeeds. */
  #lacksQuorum = false;
  /** @type {Set<(reason: HttpError) => unknown>} */
  #onLeave = new Set();

  /**
   * @param {readonly string[]} addresses
   * @param {import("./options.js").Options} options
   */
  constructor(addresses, { pass, typed = true, throwOnLeave = false, defaultTimeout }) {
    this.#addresses = addresses.map((address) => address.replace(/\/$/, ""));
    this.#contacts = addresses.map(() => new Contact());
    this.pass = pass?.trim();
    this.#headers = this.pass ? { authorization: `Bearer ${this.pass}` } : {};
    this.throwOnLeave = throwOnLeave;
    this.defaultTimeout = defaultTimeout;
    this.codec = new Codec(typed);
    this.identity = new Identity(addresses.length === 1);
  }

  /** The addresses, starting with the preferred one. */
  inTurn() {
    return [...this.#addresses.slice(this.#current), ...this.#addresses.slice(0, this.#current)];
  }

  /**
   * Has `leave` call `action`, unless `done` is aborted first. Throws if the client has left.
   *
   * @param {(reason: HttpError) => unknown} action
   * @param {AbortSignal} done
   */
  onLeave(action, done) {
    if (this.hasLeft) throw left();
    this.#onLeave.add(action);
    done.addEventListener("abort", () => this.#onLeave.delete(action));
  }

  async leave() {
    this.hasLeft = true;
    this.#left.abort(left());
    await Promise.allSettled([...this.#onLeave].map((action) => action(left())));
  }

  /** Checks once that the addresses belong to one cluster. One that is slow or down is checked when it is used. */
  async survey() {
    if (this.#addresses.length === 1) return;
    const run = async () => {
      const done = new AbortController();
      const signal = either(done.signal, this.#left.signal);
      const timers = [after(SLOW, () => done.abort())];
      const ask = (/** @type {number} */ at) =>
        this.#attempt(at, { method: "GET", path: "/readyz", signal }, (response) => response.text())
          .then(() => void timers.push(after(TRUSTED, () => done.abort())), (error) => error);
      const errors = await Promise.all([...this.#addresses.keys()].map(ask));
      timers.forEach((timer) => clearTimeout(timer));
      const mixed = errors.find((error) => error instanceof MixedClusters);
      if (mixed) throw mixed;
      if (errors.includes(undefined)) this.#current = errors.indexOf(undefined);
    };
    await (this.#survey ??= run());
  }

  /**
   * Sends a request to one node after another, but never repeats a write that may have taken effect.
   *
   * @param {Request} request
   */
  async send(request) {
    const done = new AbortController();
    this.onLeave((reason) => done.abort(reason), done.signal);
    const timer = after(request.limit ?? Infinity, () => done.abort(this.timeoutError()));
    try {
      return await this.open(request, done.signal, request.read);
    } finally {
      clearTimeout(timer);
      done.abort();
    }
  }

  timeoutError() {
    if (!this.#lacksQuorum) return new HttpError({ code: "Timeout", detail: "no node answered in time" });
    return new HttpError({ code: "NoQuorum", detail: "no node answered in time, and one has reported no quorum" });
  }

  /**
   * Like `send`, but supervises the node until `done` is aborted, so that `read` can return a stream.
   *
   * @param {Request} request
   * @param {AbortSignal} done
   * @param {(response: Response) => unknown} [read]
   */
  async open(request, done, read) {
    const [count, stopped] = [this.#addresses.length, either(request.signal, done)];
    await unlessAborted(this.survey(), stopped);
    // A conditional write names its cluster, so that must be known first.
    if (request.identify && !this.identity.id) {
      await this.open({ method: "GET", path: "/healthz", signal: request.signal }, done, (response) => response.text());
    }
    // A write cannot move once it is sent, so it must not be what discovers a failed node.
    if (count > 1 && request.method !== "GET" && performance.now() > this.#trustedUntil) {
      await this.#ready(this.#current, 0, stopped);
    }
    for (let attempts = 1; ; attempts++) {
      const [at, abandon] = [this.#current, new AbortController()];
      const signal = either(request.signal, done, abandon.signal);
      this.supervise(String(this.#addresses[at]), signal, () => abandon.abort());
      try {
        if (request.probe) await this.#probe(at, request.probe, signal);
        return await this.#attempt(at, { ...request, signal }, read);
      } catch (error) {
        abandon.abort();
        request.signal?.throwIfAborted();
        if (!isTransient(error)) throw error;
        if (this.#current === at) [this.#current, this.#trustedUntil] = [(at + 1) % count, 0];
        if (done.aborted) throw Object.assign(done.reason, { outcomeUnknown: error.outcomeUnknown });
        const isUnreachable = ["Closed", "Refused"].includes(error.code);
        if (error.outcomeUnknown || attempts >= Math.max(count, isUnreachable ? ATTEMPTS : 1)) throw error;
      }
    }
  }

  /** @type {(at: number, fallback: string, signal: AbortSignal) => Promise<void>} */
  async #probe(at, fallback, signal) {
    const get = (/** @type {string} */ path) =>
      this.#attempt(at, { method: "GET", path, signal }, (response) => void response.text().catch(() => {}));
    await this.#contacts[at]?.confirm(get, fallback, signal);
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
   * @param {() => boolean} [plan.mayOverrun] Whether to wait beyond the limit for nodes that have not answered yet.
   * @param {(response: Response) => unknown} [read]
   * @returns {Promise<{ body: any, at: number, sent: import("./expiry.js").Moment }>}
   */
  async hedge(request, { gap, limit, first = this.#current, isLocal = false, mayOverrun }, read) {
    request.signal?.throwIfAborted();
    const [count, done, absentAt] = [this.#addresses.length, new AbortController(), new Set()];
    const signal = either(request.signal, done.signal);
    let failure = new HttpError({ code: "Timeout", detail: "no node answered in time" });
    /** @type {ReturnType<typeof setTimeout> | undefined} For the time limit. */
    let timer;
    let cancelNext = () => {};
    const silent = new Set(this.#addresses.keys());
    let [tries, isLate] = [0, false];
    return new Promise((resolve, reject) => {
      const schedule = (/** @type {number} */ delay) => {
        cancelNext();
        if (!signal.aborted) cancelNext = once(delay, start);
      };
      const start = async () => {
        const [at, sent] = [(first + tries++) % count, now()];
        // A silent node has an attempt pending already.
        if (isLate && silent.has(at)) return schedule(RETRY);
        schedule(gap);
        try {
          const body = await this.#attempt(at, { ...request, signal }, read);
          [this.#current, this.#trustedUntil] = [at, performance.now() + TRUSTED];
          resolve({ body, at, sent });
        } catch (error) {
          silent.delete(at);
          if (error instanceof MixedClusters) warn(error.message);
          if (error instanceof MixedClusters || isTransient(error)) failure = error;
          else if (!isLocal || !isAbsent(error) || absentAt.add(at).size === count) return reject(error);
          schedule(tries % count === 0 ? RETRY : 0);
        }
      };
      signal.addEventListener("abort", () => reject(signal.reason), { once: true });
      const expire = () => {
        isLate = true;
        if (silent.size > 0 && mayOverrun?.()) timer = after(RETRY, expire);
        else reject(Object.assign(failure, { outcomeUnknown: true }));
      };
      timer = after(limit, expire);
      start();
    }).finally(() => {
      clearTimeout(timer);
      cancelNext();
      done.abort();
    });
  }

  /**
   * Moves to a node that has a quorum after a transient error. Resolves to `false` if there is none.
   *
   * @param {HttpError} error
   * @param {number} time What is left of the call's time, in milliseconds.
   * @param {AbortSignal} [signal]
   */
  async canRecover(error, time, signal) {
    if (this.hasLeft || (error.status === 429 && this.#addresses.length === 1)) return false;
    return (await this.#ready(this.#current, time, signal)) !== undefined;
  }

  /** The time in which a readiness check asks every node, in milliseconds. */
  get #round() {
    return SLOW * Math.max(this.#addresses.length, ATTEMPTS);
  }

  /**
   * Waits for a readiness check. Slow nodes get `time` milliseconds, if that is more than a round.
   *
   * @param {number} first
   * @param {number} time
   * @param {AbortSignal} [signal]
   * @returns {Promise<number | undefined>}
   */
  async #ready(first, time, signal) {
    let timer;
    const late = new Promise((resolve) => (timer = after(Math.max(time, this.#round), resolve)));
    this.#waiting++;
    try {
      return await unlessAborted(Promise.race([this.#check(first), late]), signal);
    } finally {
      this.#waiting--;
      clearTimeout(timer);
    }
  }

  /**
   * Resolves to a ready node, preferably `first`.
   *
   * @param {number} first
   */
  #check(first) {
    const end = performance.now() + LONGEST_CHECK;
    const mayOverrun = () => this.#waiting > 0 && performance.now() < end;
    const plan = { gap: SLOW, limit: this.#round, first, mayOverrun };
    const check =
      this.#checks.get(first) ??
      this.hedge({ method: "GET", path: "/readyz", signal: this.#left.signal }, plan, (response) => response.text())
        .then(({ at }) => at, () => undefined)
        .finally(() => this.#checks.delete(first));
    this.#checks.set(first, check);
    return check;
  }

  /**
   * Until `signal` is aborted, calls `abandon` if the node fails a readiness check that another node passes.
   *
   * @param {string} address
   * @param {AbortSignal} signal
   * @param {() => void} abandon
   */
  supervise(address, signal, abandon) {
    const at = this.#addresses.indexOf(address);
    if (this.#addresses.length === 1 || signal.aborted) return;
    let isChecking = false;
    const stop = every(TRUSTED, async () => {
      if (isChecking || (at === this.#current && performance.now() < this.#trustedUntil)) return;
      isChecking = true;
      const ready = await this.#ready(at, Infinity, signal).catch(() => undefined);
      isChecking = false;
      if ((ready ?? at) !== at && !signal.aborted) abandon();
    });
    signal.addEventListener("abort", stop, { once: true });
  }

  /**
   * @param {number} at
   * @param {Request} request
   * @param {(response: Response) => unknown} [read]
   */
  async #attempt(at, request, read) {
    const [address, isWrite] = [String(this.#addresses[at]), request.method !== "GET"];
    const headers = { ...this.#headers, ...request.headers, ...request.identify?.() };
    // A node of another cluster then refuses the write, instead of the client noticing afterwards.
    if (isWrite && this.identity.id && this.#addresses.length > 1) {
      headers[CLUSTER_ID] = this.identity.id;
    }
    const check = (/** @type {Response} */ response) => {
      const { ok, status, headers } = response;
      this.identity.check(address, headers.get(CLUSTER_ID), isWrite && (ok || status >= 500));
      this.#contacts[at]?.heard(request.path, response);
    };
    try {
      const body = await attempt(address, { ...request, headers }, { check, read, parse: (t) => this.codec.parse(t) });
      if (at === this.#current) this.#trustedUntil = performance.now() + TRUSTED;
      this.#lacksQuorum = false;
      return body;
    } catch (error) {
      if (error instanceof HttpError && error.code === "NoQuorum") this.#lacksQuorum = true;
      if (error instanceof HttpError && error.code === "Closed" && !request.signal?.aborted) this.#contacts[at]?.lost();
      throw error;
    }
  }
}
