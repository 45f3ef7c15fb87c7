// The members behind one handle of "paxoskv/lite". With `rejoin`, each is followed by another. Without it, the first is
// the only one. `tabs/membership.js` does the same for the full builds, whose members cannot share a handle.

import { compareLocks, renewLocks } from "../browser/lock_manager.js";
import { Rejoin } from "../browser/rejoin.js";
import { DISPOSE } from "../common/dispose.js";
import { PaxosError, ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sleep } from "../common/sleep.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { Tab } from "./lite_tab.js";
import { Store } from "./store.js";

/** @typedef {{ timeout?: number, signal?: AbortSignal, what?: string }} Limits `what` names the key or lock. */
/** @typedef {{ rejoin?: boolean, onCleared?: () => unknown, throwOnLeave?: boolean }} Options */

/** The pause before joining again, in milliseconds. */
const DELAY = 50;

const left = () => new PaxosError("Closed", "this tab has left");

/**
 * Pending from when the page is left until it is restored. Errors wait for it, or they would be logged as uncaught.
 * @type {Promise<unknown> | undefined}
 */
export let restored;

/**
 * Runs `work` until it is aborted or times out, or `ended` is aborted. It gets a signal for all three.
 *
 * @type {<T>(limits: Limits, ended: AbortSignal, work: (over: AbortSignal) => Promise<T>) => Promise<T>}
 */
async function within({ signal, timeout = Infinity, what }, ended, work) {
  const [late, done] = [new AbortController(), new AbortController()];
  const over = anySignal(signal, ended, late.signal);
  over.throwIfAborted();
  if (timeout < Infinity) {
    const timedOut = () => new PaxosError("Timeout", what ? `timed out on ${what}` : "timed out");
    sleep(timeout, done.signal).then(() => late.abort(timedOut()), ignore);
  }
  try {
    return await unlessAborted(work(over), over);
  } finally {
    done.abort();
    await restored;
  }
}

/** @type {(tab: Tab, store: Store) => Promise<void>} */
async function enter(tab, store) {
  await store.open();
  const replaced = await renewLocks(tab.over, tab.scope, store.identity);
  onAbort([tab.over], onAbort([replaced], (/** @type {unknown} */ reason) => tab.leave(reason)));
  // Tabs of 0.1.2 refuse to create mutable keys while any member lacks this Web Lock.
  await tab.live(`${tab.scope}/revisions`);
  compareLocks(tab.presence(tab.id), tab.over);
}

export class Membership {
  /** The latest member's. They are replaced once the next has joined, long after the calls of this one have failed. */
  tab;
  store;
  #options;
  /** The same as `tab`, or one that is still joining. */
  #newest;
  /** @type {Promise<void> | undefined} Pending between two members. */
  joined;
  #rejoin;
  #over = new AbortController();
  /** Aborted with the reason when no member will follow. */
  over = this.#over.signal;
  /** Whether iterations end without an error. */
  #hasQuit = false;

  /**
   * @param {string} scope
   * @param {Options} options
   */
  constructor(scope, options) {
    this.#options = options;
    const mayRetry = (/** @type {unknown} */ code) => code !== "Outdated";
    this.#rejoin = options.rejoin && new Rejoin(this.over, { delay: DELAY, mayRetry, onCleared: options.onCleared });
    this.tab = this.#newest = new Tab(scope);
    this.store = new Store(this.tab);
    // A browser may keep a page that was left, and its locks with it.
    if (globalThis.window) addEventListener("pagehide", (event) => this.#hide(event), { signal: this.over });
  }

  /** @param {Event} event */
  #hide(event) {
    if (event.isTrusted) restored = new Promise((resolve) => addEventListener("pageshow", resolve, { once: true }));
    this.#newest.leave(left());
  }

  /** @param {Limits} limits */
  async join(limits, store = this.store) {
    const tab = this.#newest;
    try {
      await within(limits, tab.over, () => enter(tab, store));
    } catch (error) {
      tab.leave(error);
      if (tab === this.tab) this.leave();
      throw error;
    }
    this.tab = tab;
    this.store = store;
    onAbort([tab.over], (/** @type {PaxosError & { dataCleared?: boolean }} */ reason) => {
      if (!this.#rejoin) return this.#over.abort(reason);
      const joining = this.#rejoin.next(reason, store.identity, () => this.#joinAgain());
      this.joined = joining.catch((error) => this.#over.abort(error));
    });
  }

  async #joinAgain() {
    this.#newest = new Tab(this.tab.scope);
    await this.join({ signal: this.over }, new Store(this.#newest));
    return this.store.identity;
  }

  leave() {
    this.#hasQuit = !this.#options.throwOnLeave;
    this.#over.abort(left());
    this.#newest.leave(this.over.reason);
  }

  /**
   * Runs `work` at the current member, or else at the next one.
   *
   * @template T
   * @param {Limits} limits
   * @param {(over: AbortSignal) => Promise<T>} work Its signal is also aborted when that member leaves.
   * @param {boolean} [mayRepeat] Whether it then starts again.
   */
  call(limits, work, mayRepeat) {
    return within(limits, this.over, async (signal) => {
      for (;;) {
        if (this.joined) await this.joined;
        const { over } = this.tab;
        try {
          return await within({ signal }, over, work);
        } catch (error) {
          if (!mayRepeat || signal.aborted || !over.aborted) throw error;
        }
      }
    });
  }

  /** @type {<T>(signal: AbortSignal, generate: (over: AbortSignal) => AsyncGenerator<T>) => AsyncGenerator<T>} */
  async *#atEachMember(signal, generate) {
    for (;;) {
      await unlessAborted(this.joined, signal).catch(ignore);
      const { over } = this.tab;
      try {
        yield* generate(anySignal(signal, over));
      } catch (error) {
        if (!over.aborted) throw error;
      }
      if (signal.aborted || !over.aborted) return;
    }
  }

  /**
   * What a generator yields at each member until the signal is aborted. `return` ends it while `next` waits, too. So
   * does the application's `leave()`, but an iteration that starts after that fails.
   *
   * @template T
   * @param {AbortSignal | undefined} signal
   * @param {(over: AbortSignal) => AsyncGenerator<T>} generate
   */
  iterate(signal, generate) {
    const done = new AbortController();
    const over = anySignal(signal, this.over, done.signal);
    const items = this.#atEachMember(over, generate);
    const isLate = this.#hasQuit;
    const stop = async () => (done.abort(), items.return(undefined));
    return {
      next: async () => {
        try {
          const item = await items.next();
          if (item.done && !done.signal.aborted) over.throwIfAborted();
          return item;
        } catch (error) {
          if (isLate || !this.#hasQuit) throw error;
          return stop();
        } finally {
          await restored;
        }
      },
      return: stop,
      [DISPOSE]: stop,
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }
}
