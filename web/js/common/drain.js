// `leave({ drain })`: a member's holders finish before their locks pass on. Every entry point uses this.

import { checkOnRead } from "./checked_signal.js";
import { PaxosError, ignore } from "./errors.js";
import { warnOfOptions } from "./ignored.js";
import { sleep } from "./sleep.js";
import { Changes, firstAborted, onAbort } from "./waiting.js";
import { warn } from "./warn.js";

/** @typedef {(code: string, message: string) => Error} MakeError */

/**
 * @typedef {object} Grant A lock, a leadership or a name, as its entry point holds it.
 * @property {{ signal: AbortSignal }} held What the application gets.
 * @property {AbortSignal} ended Aborted once it is lost or detached, or its release has begun.
 * @property {() => unknown} release After `ended`, it only waits for a release that is under way.
 * @property {() => unknown} [dispose] Like `release`, but stops waiting if there is no quorum.
 * @property {AbortSignal} [lost] Fires in place of `held.signal`, if many holders share that.
 */

/**
 * @typedef {object} Claim
 * @property {string} what Names it in warnings.
 * @property {AbortController} stop Cancels the wait, and after the grant tells the holder to stop.
 * @property {number} callbacks How many of the application's functions are running under it.
 * @property {AbortSignal} [ended] Set once it is granted.
 * @property {() => void} [hurry] Makes it end even if its release finds no quorum.
 */

/** @type {MakeError} */
const paxosError = (code, message) => new PaxosError(code, message);

/**
 * The option `drain` of `leave`, which may be an event listener and so get any argument.
 *
 * @param {any} options
 * @returns {number | undefined}
 */
export function drainTime(options, makeError = paxosError) {
  const time = options?.drain ?? undefined;
  if (time === undefined || (typeof time === "number" && time >= 0)) return time;
  throw makeError("InvalidArgument", "options.drain: expected a non-negative number of milliseconds, such as 10_000");
}

/** Tracks what one member holds or waits for. */
export class Drain {
  #makeError;
  #started = new AbortController();
  /** Aborted once the member drains. */
  signal = this.#started.signal;
  /** @type {Set<Claim>} */
  #claims = new Set();
  /** @type {WeakMap<object, Claim>} By the `held` of each grant. */
  #granted = new WeakMap();
  #changes = new Changes();

  constructor(makeError = paxosError) {
    this.#makeError = makeError;
  }

  /**
   * Waits for a grant, unless the member drains first. Replaces `held.signal` with one that a drain aborts too.
   *
   * @template {Grant | undefined} T
   * @param {string} what
   * @param {AbortSignal | undefined} signal The caller's, which cancels only the wait.
   * @param {(signal: AbortSignal) => Promise<T>} take
   * @returns {Promise<T>}
   */
  async acquire(what, signal, take) {
    // A loop that retries at once must not starve the holders.
    if (this.signal.aborted) await sleep(0);
    this.signal.throwIfAborted();
    /** @type {Claim} */
    const claim = { what, stop: new AbortController(), callbacks: 0 };
    const unlisten = onAbort([signal], (/** @type {unknown} */ reason) => claim.stop.abort(reason));
    this.#claims.add(claim);
    try {
      const grant = await take(claim.stop.signal);
      if (grant) this.#track(claim, grant);
      if (grant && this.signal.aborted) {
        await Promise.resolve(grant.release()).catch(ignore);
        throw this.signal.reason;
      }
      return grant;
    } finally {
      unlisten();
      if (!claim.ended) this.#remove(claim);
    }
  }

  /** @type {(claim: Claim, grant: Grant) => void} */
  #track(claim, grant) {
    const { held, ended, lost = held.signal } = grant;
    // Node never collects a signal of `AbortSignal.any` that has a listener and is not aborted.
    const [source, stop] = [held.signal, new AbortController()];
    const relay = () => source.aborted && stop.abort(source.reason);
    const unlisten = onAbort([lost], relay);
    held.signal = checkOnRead(stop.signal, relay);
    const finish = () => (unlisten(), this.#remove(claim));
    const finishAfter = (/** @type {() => unknown} */ wait) => void firstAborted(ended).then(wait).then(finish, finish);
    const hurry = () => grant.dispose && finishAfter(() => grant.dispose?.());
    this.#granted.set(held, Object.assign(claim, { stop, ended, hurry }));
    finishAfter(() => grant.release());
  }

  /** @param {Claim} claim */
  #remove(claim) {
    this.#claims.delete(claim);
    this.#changes.notify();
  }

  /**
   * Runs a function of the application that relies on `held`.
   *
   * @type {<T>(held: object, callback: () => T) => Promise<Awaited<T>>}
   */
  async call(held, callback) {
    const claim = this.#granted.get(held) ?? { callbacks: 0 };
    claim.callbacks += 1;
    try {
      return await callback();
    } finally {
      claim.callbacks -= 1;
      this.#changes.notify();
    }
  }

  /** @param {object} held Resolves once its callbacks have finished, or it is no longer held. */
  idle(held) {
    const claim = this.#granted.get(held);
    return this.#changes.until(() => !claim?.callbacks || !this.#claims.has(claim));
  }

  /**
   * Call this before the member leaves. It returns a promise only with `drain`, because a plain `leave` acts at once.
   *
   * @param {unknown} options Those of `leave`.
   */
  beforeLeave(options) {
    const time = drainTime(options, this.#makeError);
    warnOfOptions("leave", options, "drain");
    if (time !== undefined) return this.#run(time);
    for (const { what, callbacks, ended } of this.#claims) {
      if (!callbacks || ended?.aborted) continue;
      warn(`leave() takes ${what} from a running callback: use leave({ drain: 10_000 }) to let it finish first`);
    }
    return undefined;
  }

  /** @param {number} time In milliseconds. */
  async #run(time) {
    this.#started.abort(this.#makeError("Closed", "this member is leaving, and takes no more locks or leaderships"));
    const reason = this.#makeError("Closed", "this member is leaving: finish the work, so that another can take over");
    for (const { stop, ended, hurry } of [...this.#claims]) {
      hurry?.();
      if (!ended?.aborted) stop.abort(ended ? reason : this.signal.reason);
    }
    const over = new AbortController();
    await Promise.race([this.#changes.until(() => this.#claims.size === 0, over.signal), sleep(time, over.signal)]);
    over.abort();
    for (const { what, ended } of this.#claims) {
      if (ended?.aborted !== false) continue;
      warn(`${what} is still held after a drain of ${time} ms: finish or release it when its signal is aborted`);
    }
  }
}
