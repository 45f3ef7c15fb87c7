// The expiry of a lease that "paxoskv/http" renews.
//
// `performance.now()` and timers stop while the machine sleeps, and the wall clock can be set back. So a lease has
// expired as soon as either clock says so.

import { checkOnRead } from "../common/checked_signal.js";
import { once } from "./timers.js";

/** The longest wait between two checks, in milliseconds: the abort event comes this soon after the machine wakes. */
const POLL = 1000;

/** @typedef {{ steady: number, wall: number }} Moment Both clocks, in milliseconds. */

/** @returns {Moment} */
export const now = () => ({ steady: performance.now(), wall: Date.now() });

export class Expiry {
  #lost = new AbortController();
  /** Aborted once the lease has expired. */
  signal = checkOnRead(this.#lost.signal, () => this.#check());

  #ttl;
  #reason;
  /** @type {Moment | undefined} When the latest confirmed renewal was sent; unset while the lease is not timed. */
  #since;
  #isStopped = false;
  /** @type {(() => void) | undefined} */
  #cancelTimer;

  /**
   * @param {number} ttl In milliseconds.
   * @param {Error} reason The signal's reason.
   */
  constructor(ttl, reason) {
    this.#ttl = ttl;
    this.#reason = reason;
  }

  /** @param {Moment} sent When the renewal was sent. The node counts from its arrival, so this side expires first. */
  renewed(sent) {
    if (this.#isStopped || sent.steady < (this.#since?.steady ?? 0)) return;
    this.#since = sent;
    this.#check();
  }

  expire() {
    this.stop();
    this.#lost.abort(this.#reason);
  }

  /** Stops timing the lease, and leaves the signal as it is. */
  stop() {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  #check() {
    if (this.#isStopped || !this.#since) return;
    const { steady, wall } = now();
    const left = this.#ttl - Math.max(steady - this.#since.steady, wall - this.#since.wall);
    this.#cancelTimer?.();
    if (left <= 0) this.expire();
    else this.#cancelTimer = once(Math.min(left, POLL), () => this.#check());
  }
}
