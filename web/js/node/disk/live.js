// Finds the records of a log that no later change has replaced or removed. It takes two passes, and holds only keys.

import { concat } from "../../common/decode.js";
import { eachChange } from "./entries.js";

/** @typedef {AsyncIterable<Uint8Array[]>} Slices */

export class Live {
  /** The size of the live records, in bytes. */
  bytes = 0;

  /** @type {Map<string, number>} For each live key, the position of its last put among all changes. */
  #positions = new Map();
  /** @type {number[]} The size of each change. */
  #sizes = [];

  /** The first pass. */
  static async find(/** @type {Slices} */ slices) {
    const live = new Live();
    for await (const entries of slices) for (const entry of entries) eachChange(entry, live.#note);
    return live;
  }

  /** @type {Parameters<typeof eachChange>[1]} */
  #note = (key, isPut, start, end) => {
    const earlier = this.#positions.get(key);
    if (earlier !== undefined) this.bytes -= this.#sizes[earlier] ?? 0;
    if (isPut) {
      this.#positions.set(key, this.#sizes.length);
      this.bytes += end - start;
    } else this.#positions.delete(key);
    this.#sizes.push(end - start);
  };

  /** The second pass, over the same entries. Yields entries that have only the live records. */
  async *filter(/** @type {Slices} */ slices) {
    let position = 0;
    for await (const entries of slices) {
      /** @type {Uint8Array[]} */
      const kept = [];
      for (const entry of entries) {
        eachChange(entry, (key, _, start, end) => {
          if (this.#positions.get(key) === position++) kept.push(entry.subarray(start, end));
        });
      }
      if (kept.length > 0) yield concat(kept);
    }
  }
}
