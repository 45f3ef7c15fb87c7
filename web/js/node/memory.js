// The store of an instance with the option `memory`. It outlasts its node, which restarts when it gets a seat.

import { volatile } from "../storage/stores.js";

export class Memory {
  /** @type {Uint8Array[]} */
  #log = [];
  #opening = 0;

  /** @type {import("../types/hooks.js").StorageHook} */
  hook = (context) => ({
    open: () => ++this.#opening,
    read: () => this.#log,
    write: async (entries, replace) => {
      if (replace) this.#log = [];
      for (const entry of entries) this.#log.push(entry);
      await (await volatile(context)).write(entries, replace);
    },
  });

  get plan() {
    return { store: this.hook };
  }

  async save() {}

  async markCopied() {}

  async close() {}

  readStore() {
    return this.#log;
  }

  /** As in a directory, writing the new store counts as its first opening. */
  replaceStore(/** @type {Uint8Array[]} */ entries) {
    [this.#log, this.#opening] = [entries, 1];
  }

  discardStore() {
    [this.#log, this.#opening] = [[], 0];
  }
}
