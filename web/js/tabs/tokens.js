// The fencing tokens of locks among tabs alone, which the cluster reserves in blocks: see `queue.js`.
//
// The generation of one key counts the blocks. A token is used only when its block is counted. So a tab that starts can go on above all tokens
// that were ever used, whatever the browser has forgotten.

import { encode } from "../common/encode.js";
import { unlessAborted } from "../common/waiting.js";

/** The core knows this name, and admits these writes in a full store. */
const BUCKET = "paxoskv";
const KEY = "blocks of fencing tokens";

/** The tokens of a block. Each tab that takes locks skips the rest of one. */
const BLOCK = 1_000;

export class Tokens {
  /** @type {import("../member/tab.js").Tab} */
  #tab;
  /** All tokens below this are reserved. */
  #limit = 0;
  #reserving;

  constructor(tab) {
    this.#tab = tab;
  }

  /** Resolves to a token that is higher than all that have been used. */
  async firstUnused() {
    await this.#count();
    return this.#limit;
  }

  /** Resolves once a token may be used. */
  async reserve(token, ...signals) {
    while (token >= this.#limit) {
      this.#reserving ??= this.#raise(token).finally(() => (this.#reserving = undefined));
      await unlessAborted(this.#reserving, ...signals);
    }
  }

  /** Has one more block counted, unless another tab has done that. */
  async #raise(token) {
    await this.#count();
    if (token < this.#limit) return;
    await this.#tab.call((core) => core.erase(BUCKET, encode(KEY, "key"), Infinity));
    await this.#count();
  }

  async #count() {
    try {
      const { generation } = await this.#tab.call((core) => core.put(BUCKET, encode(KEY, "key"), encode(true), { erasable: true }, Infinity));
      this.#limit = Math.max(this.#limit, generation * BLOCK);
    } catch (error) {
      // Another tab has erased this entry already.
      if (error.code !== "LeaseEnded") throw error;
      await this.#count();
    }
  }
}
