// The store of an instance with the option `memory`. It outlasts its node, which restarts when it gets a seat.

import { Buffer } from "node:buffer";
import { setImmediate } from "node:timers/promises";

import { eachChange } from "./disk/entries.js";

/** An entry that `readStore` returns ends after this many bytes. */
const ENTRY = 1 << 20;

export class Memory {
  /** @type {Map<string, string>} Each key's last put, one character for each byte. Strings have the least overhead. */
  #records = new Map();
  #opening = 0;

  /** What the plan of its node needs. */
  get plan() {
    const store = () => ({
      rewritesItself: true,
      open: () => ++this.#opening,
      read: () => this.readStore(),
      /** @type {(entries: Uint8Array[], replace: boolean) => Promise<void>} */
      write: (entries, replace) => {
        if (replace) this.#records.clear();
        this.#apply(entries);
        // As with a disk, inputs that arrive meanwhile share the next batch.
        return setImmediate();
      },
    });
    return { store };
  }

  /** @param {Uint8Array[]} entries */
  #apply(entries) {
    for (const entry of entries) {
      const bytes = Buffer.from(entry.buffer, entry.byteOffset, entry.length);
      eachChange(entry, (key, isPut, start, end) => {
        if (isPut) this.#records.set(key, bytes.toString("latin1", start, end));
        else this.#records.delete(key);
      });
    }
  }

  async save() {}

  async markCopied() {}

  async close() {}

  /** @returns {Uint8Array[]} */
  readStore() {
    const entries = [""];
    for (const record of this.#records.values()) {
      if (/** @type {string} */ (entries.at(-1)).length > ENTRY) entries.push(record);
      else entries[entries.length - 1] += record;
    }
    return entries.filter(Boolean).map((entry) => Buffer.from(entry, "latin1"));
  }

  /** As in a directory, writing the new store counts as its first opening. */
  replaceStore(/** @type {Uint8Array[]} */ entries) {
    this.discardStore();
    this.#apply(entries);
    this.#opening = 1;
  }

  discardStore() {
    [this.#records, this.#opening] = [new Map(), 0];
  }
}
