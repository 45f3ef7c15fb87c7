// How a handle with `rejoin` gets from one member to the next, in lite and in the full builds.

import { messageOf, throwUncaught } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { unlessAborted } from "../common/waiting.js";
import { warn } from "../common/warn.js";
import { replacements } from "./lock_manager.js";

/** The first and the longest pause after a failure to join, in milliseconds. */
const [FIRST_PAUSE, LONGEST_PAUSE] = [50, 5_000];

/**
 * @typedef {object} Policy
 * @property {number} delay Before each attempt, in milliseconds.
 * @property {(code: unknown) => boolean} mayRetry Whether to try again after an error with this code.
 * @property {(() => unknown) | undefined} onCleared
 */

export class Rejoin {
  #over;
  #policy;
  /** @type {Promise<unknown> | undefined} Pending from when the page is left until it is restored. */
  #shown;

  /**
   * @param {AbortSignal} over Aborted when no member will follow.
   * @param {Policy} policy
   */
  constructor(over, policy) {
    this.#over = over;
    this.#policy = policy;
    const hide = () => (this.#shown = new Promise((shown) => addEventListener("pageshow", shown, { once: true })));
    if (globalThis.window) addEventListener("pagehide", hide, { capture: true, signal: over });
  }

  /**
   * Repeats `join` until it succeeds, and reports a clearing once, even if the last member did not notice it.
   *
   * @param {{ dataCleared?: boolean | undefined }} reason Why the last member has left.
   * @param {string | undefined} dataId Identifies the data that it used.
   * @param {() => Promise<string | undefined>} join Resolves to the next member's `dataId`.
   */
  async next(reason, dataId, join) {
    const dataCleared = reason.dataCleared && !(dataId && replacements.has(reason));
    if (dataCleared) this.#reportClearing();
    for (let pause = FIRST_PAUSE; ; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
      // The member may have heard of `pagehide` before this object.
      await sleep(this.#policy.delay, this.#over);
      await unlessAborted(this.#shown, this.#over);
      try {
        const hasChanged = dataId !== (await join());
        if (hasChanged && !dataCleared && !this.#over.aborted) this.#reportClearing();
        return;
      } catch (error) {
        // Storage fails while the browser is clearing it, and the page may have been left again.
        if (!this.#policy.mayRetry(Object(error).code)) throw error;
        if (pause === LONGEST_PAUSE) warn(`cannot join again, and will keep trying: ${messageOf(error)}`);
        await sleep(pause, this.#over);
      }
    }
  }

  #reportClearing() {
    Promise.resolve().then(this.#policy.onCleared).catch(throwUncaught);
  }
}
