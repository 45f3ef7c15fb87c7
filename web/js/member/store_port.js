// Connects a `storage` hook to the log of `src/ports/log.rs`.
//
// A hook never runs on the WebAssembly's stack, and whatever it throws reaches the WebAssembly as a plain `Error`.

import { messageOf } from "../common/errors.js";

/** @import { StorageContext, StorageHook, Store } from "../types/hooks.js" */

export class StorePort {
  /** @type {Store | undefined} */
  store;
  /** Whether the store was opened and read. */
  isLoaded = false;
  /** @type {unknown} What the store threw last. */
  failure;
  /** @type {Promise<void> | undefined} Set by `close`. Resolves when the store is closed. */
  closed;
  /** Returns the default quota in bytes. It is set for a seat without a quota of its own. */
  quota = () => 0;
  /** @type {() => number | undefined} Returns the most bytes that the data directory allows, if there is one. */
  capacity = () => undefined;
  /** @type {number | undefined} The same if the store had the disk to itself. */
  ceiling;
  /** Whether nobody else can open the store. */
  isExclusive = false;

  #create;

  /**
   * @param {StorageHook} hook
   * @param {StorageContext} context
   */
  constructor(hook, context) {
    this.#create = () => hook(context);
  }

  /** Whether the store drops outdated records from its log without being asked. */
  get rewritesItself() {
    return Boolean(this.store && "rewritesItself" in this.store);
  }

  async open() {
    await this.#call(async () => {
      this.store = await this.#create();
      if (this.closed) this.#closeStore();
    });
    return this.#call(() => this.store?.open());
  }

  async read() {
    const entries = await this.#call(() => this.store?.read());
    this.isLoaded = true;
    return entries;
  }

  /** @type {Store["write"]} */
  write(entries, replace) {
    return this.#call(() => this.store?.write(entries, replace));
  }

  close() {
    this.closed ??= this.#closeStore();
  }

  async #closeStore() {
    await this.store?.close?.();
  }

  /** @type {<T>(call: () => T) => Promise<Awaited<T>>} */
  async #call(call) {
    await undefined;
    if (this.closed) throw new Error("this seat's store is closed");
    try {
      return await call();
    } catch (cause) {
      this.failure = cause;
      throw new Error(messageOf(cause), { cause });
    }
  }
}
