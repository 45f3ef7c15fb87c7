// A seat's store, for the application's thread. Each batch is one message to the worker, where `log.js` writes it.

import { ignore } from "../../common/errors.js";
import { awaitingDescriptors } from "../../storage/descriptors.js";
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
  #closed = new AbortController();
  #onopen;

  /**
   * @param {string} directory
   * @param {(reason: string) => void} fail Called if the store ends between two calls.
   * @param {(isOpen: boolean) => unknown} onopen Awaited when it has opened, or has failed to.
   */
  constructor(directory, fail = ignore, onopen = ignore) {
    this.#directory = directory;
    this.#onopen = onopen;
    const warn = (/** @type {string} */ text) => console.warn(`paxoskv: ${text}`);
    this.#thread.stores.set(this.#id, (event, text) => ({ fail, warn })[event](text));
  }

  /** @returns {Promise<number>} */
  async open() {
    const { signal } = this.#closed;
    // The worker may have to start first.
    const { open } = awaitingDescriptors({ open: () => this.#call("open", this.#directory) }, signal);
    const opening = open();
    const isOpen = await opening.then(() => true, () => false);
    if (!signal.aborted) await this.#onopen(isOpen);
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
    this.#closed.abort();
    if (this.#thread.stores.delete(this.#id)) this.#call("close").catch(ignore);
  }

  /** @type {Thread["call"]} */
  #call(name, ...values) {
    return this.#thread.call(name, this.#id, ...values).catch((cause) => {
      throw Object.assign(new Error(explain(cause), { cause }), { code: cause.code });
    });
  }
}
