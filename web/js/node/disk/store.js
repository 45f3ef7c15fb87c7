// A seat's store, for the application's thread. Each batch is one message to the worker, where `log.js` writes it.

import { ignore } from "../../common/errors.js";
import { explain } from "./errors.js";
import { Thread, shared } from "./thread.js";

let lastStore = 0;

/** @type {(directory: string) => Promise<{ own: number, all: number }>} See `storage/quota.js`. */
export const spaceIn = (directory) => shared.call("space", directory);

export class Store {
  rewritesItself = true;

  #id = ++lastStore;
  /** A stalled disk blocks its worker, so no two stores share one. */
  #thread = shared.stores.size === 0 ? shared : new Thread();
  #directory;
  #isExclusive;
  #onopen;

  /**
   * @param {string} directory
   * @param {boolean} isExclusive Whether a lock keeps every other process out.
   * @param {(reason: string) => void} fail Called if the store ends between two calls.
   * @param {(isOpen: boolean) => unknown} onopen Awaited when it has opened, or has failed to.
   */
  constructor(directory, isExclusive = false, fail = ignore, onopen = ignore) {
    [this.#directory, this.#isExclusive, this.#onopen] = [directory, isExclusive, onopen];
    this.#thread.stores.set(this.#id, (event, text) => (event === "fail" ? fail(text) : console.warn(`paxoskv: ${text}`)));
  }

  /** @returns {Promise<number>} */
  async open() {
    const opening = this.#call("open", this.#directory, this.#isExclusive);
    await this.#onopen(await opening.then(() => true, () => false));
    return opening;
  }

  /** @returns {Promise<Uint8Array[]>} */
  read() {
    return this.#call("read");
  }

  /** @type {(entries: Uint8Array[], replace: boolean) => Promise<void>} */
  write(entries, replace) {
    return this.#call("write", entries, replace);
  }

  /** Does not wait, because the disk may be stalled. */
  close() {
    if (this.#thread.stores.delete(this.#id)) this.#call("close").catch(ignore);
  }

  /** @type {Thread["call"]} */
  #call(name, ...values) {
    return this.#thread.call(name, this.#id, ...values).catch((cause) => {
      throw new Error(explain(cause), { cause });
    });
  }
}
