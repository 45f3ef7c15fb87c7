// The option `rejoin`: a series of members of one cluster, each of which replaces the one before.

import { Rejoin } from "../browser/rejoin.js";
import { timeoutOf } from "../common/default_timeout.js";
import { DISPOSE } from "../common/dispose.js";
import { drainTime } from "../common/drain.js";
import { PaxosError, closed, ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { Changes, firstAborted } from "../common/waiting.js";

/** @import { Cluster, Iteration } from "../types/cluster.js" */
/** @typedef {{ cluster: Cluster, leaving: AbortSignal, dataId: string | undefined }} Member */
/** @typedef {{ timeout?: number | undefined, signal?: AbortSignal | undefined }} Limits */
/** @typedef {{ onCleared?: () => unknown, throwOnLeave?: boolean, defaultTimeout?: number }} Options */

/** @param {unknown} code */
const mayRetry = (code) => code === "Storage" || code === "Closed";

/** @type {IteratorReturnResult<undefined>} */
const DONE = { done: true, value: undefined };

export class Membership {
  /** @type {Member} The latest, which may have left. */
  member;
  #options;
  #changes = new Changes();
  #over = new AbortController();
  /** Aborted when no member will follow. */
  over = this.#over.signal;
  #hasQuit = false;
  /** Aborted, and replaced, when joining fails for lack of space. Calls do not wait for that, but streams do. */
  #full = new AbortController();
  #rejoin;

  /**
   * @param {Member} member
   * @param {(signal: AbortSignal) => Promise<Member>} join
   * @param {Options} options
   */
  constructor(member, join, options) {
    this.member = member;
    this.#options = options;
    this.#rejoin = new Rejoin(this.over, { delay: 0, mayRetry, onCleared: options.onCleared });
    /** @type {Promise<import("../types/cluster.js").PaxosError>} */
    this.closed = this.#run(join);
  }

  /** @param {(signal: AbortSignal) => Promise<Member>} join */
  async #run(join) {
    try {
      for (;;) {
        const { cluster, leaving, dataId } = this.member;
        const reason = await cluster.closed;
        if (!this.#hasSuccessor(leaving)) throw reason;
        const attempt = async () => (this.member = await join(this.over).catch(this.#fail)).dataId;
        await this.#rejoin.next(reason, dataId, attempt);
        if (this.over.aborted) await this.member.cluster.leave();
        this.#changes.notify();
      }
    } catch (reason) {
      this.#over.abort(reason);
      return this.over.reason;
    }
  }

  /** @type {(error: any) => never} */
  #fail = (error) => {
    if (error?.code === "Storage" && error.message.includes("QuotaExceededError")) {
      this.#full.abort(error);
      this.#full = new AbortController();
    }
    throw error;
  };

  /** @param {AbortSignal} leaving A member's. With any other reason than these, a new member would fail too. */
  #hasSuccessor({ reason }) {
    return !this.over.aborted && Boolean(reason?.dataCleared || reason?.code === "Closed");
  }

  async leave(/** @type {unknown} */ options) {
    // A call that is refused must not end the rejoining.
    drainTime(options);
    this.#hasQuit ||= !this.over.aborted;
    this.#over.abort(closed());
    await Reflect.apply(this.member.cluster.leave, undefined, [options]);
    await this.closed;
  }

  /** @type {(...signals: (AbortSignal | undefined)[]) => Promise<unknown>} */
  #rejoined(...signals) {
    return this.#changes.until(() => !this.#hasSuccessor(this.member.leaving), this.over, ...signals);
  }

  /**
   * Runs a call at the current member, or else at the next one.
   *
   * @template T
   * @param {string} method
   * @param {any} options The call's own, which the member checks.
   * @param {(cluster: Cluster, options: any) => Promise<T>} run
   * @param {() => boolean} mayRepeat Whether the call can start again after its member has left.
   */
  async call(method, options, run, mayRepeat = () => false) {
    const { signal } = /** @type {Limits} */ (options ?? {});
    const end = performance.now() + (timeoutOf(method, options, this.#options.defaultTimeout) ?? Infinity);
    const left = () => Math.max(end - performance.now(), 0);
    for (let given = options; ; ) {
      if (this.#hasSuccessor(this.member.leaving)) {
        const [late, done] = [new AbortController(), new AbortController()];
        const timeOut = () => late.abort(new PaxosError("Timeout", "timed out while joining again"));
        sleep(left(), done.signal).then(timeOut, ignore);
        await this.#rejoined(signal, late.signal, this.#full.signal).finally(() => done.abort());
        if (end < Infinity) given = { ...options, timeout: left() };
      }
      const { cluster, leaving } = this.member;
      try {
        return await run(cluster, given);
      } catch (error) {
        if (!this.#hasSuccessor(leaving) || !(error instanceof PaxosError) || !mayRepeat()) throw error;
      }
    }
  }

  /** @type {(start: (cluster: Cluster) => void, signal: AbortSignal) => Promise<void>} For each later member. */
  async follow(start, signal) {
    for (let { leaving } = this.member; ; { leaving } = this.member) {
      await firstAborted(leaving, signal);
      await this.#changes.until(() => this.member.leaving !== leaving, this.over, signal).catch(ignore);
      if (this.over.aborted || signal.aborted) return;
      start(this.member.cluster);
    }
  }

  /**
   * A stream that continues at each new member.
   *
   * @template T
   * @param {Limits | undefined} options
   * @param {(member: Member) => Iteration<T>} open
   * @param {(item: T, member: Member) => boolean} isNews
   * @returns {Iteration<T>}
   */
  stream(options, open, isNews = () => true) {
    const ended = new AbortController();
    // A stream that starts after `leave` fails, or a loop that restarts it would spin.
    const endsQuietly = !this.#hasQuit && !this.#options.throwOnLeave;
    let { member } = this;
    let items = this.#hasSuccessor(member.leaving) ? undefined : open(member);
    /** @returns {Promise<IteratorResult<T, undefined>>} */
    const take = async () => {
      while (!ended.signal.aborted) {
        try {
          if (!items) await this.#rejoined(options?.signal, ended.signal);
          items ??= open((member = this.member));
          const item = await items.next();
          if (item.done ? !this.#hasSuccessor(member.leaving) : isNews(item.value, member)) return item;
          if (item.done) items = undefined;
        } catch (error) {
          if (ended.signal.aborted || (this.#hasQuit && endsQuietly)) break;
          if (!items || options?.signal?.aborted || !this.#hasSuccessor(member.leaving)) {
            ended.abort();
            throw error;
          }
          items = undefined;
        }
      }
      return DONE;
    };
    /** @type {Promise<unknown>} */
    let last = Promise.resolve();
    const stream = {
      next: () => (last = last.then(take, take)),
      return: async () => (ended.abort(), await items?.return(), DONE),
      [DISPOSE]: async () => void (await stream.return()),
      [Symbol.asyncIterator]: () => stream,
    };
    return /** @type {Iteration<T>} */ (stream);
  }
}
