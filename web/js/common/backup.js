// Makes the bytes of a backup file: see "Backup files" in docs/internals/formats.md.

import { concat } from "./decode.js";
import { unlessAborted } from "./waiting.js";

export const TITLE = "PaxosKV backup 1\n";

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, sum) => {
  for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
  return sum;
});

/**
 * Continues a CRC-32. That of `node:zlib` needs a compatibility flag in workerd and is missing from early Node 20, and
 * crc32fast adds 16 kB of tables to the WebAssembly.
 *
 * @type {(bytes: Uint8Array, before?: number) => number}
 */
export function crc32(bytes, before = 0) {
  let sum = ~before;
  for (let at = 0; at < bytes.length; at++) sum = (sum >>> 8) ^ Number(CRC_TABLE[(sum ^ Number(bytes[at])) & 255]);
  return ~sum >>> 0;
}

/** @param {number} number */
const bigEndian = (number) => Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number);

/** One backup, whose pages are read on demand. */
export class BackupPages {
  #tab;
  #pages;
  #checksum = 0;

  /** @param {import("../member/tab.js").Tab} tab */
  constructor(tab) {
    this.#tab = tab;
    this.#pages = tab.iterate((/** @type {any} */ core) => core.backupPages(), undefined);
  }

  /**
   * Resolves to the start of the file, once the snapshot exists.
   *
   * @param {AbortSignal} signal
   * @returns {Promise<Uint8Array>}
   */
  async first(signal) {
    const { value } = await unlessAborted(this.#pages.next(), signal);
    signal.throwIfAborted();
    const header = await this.#tab.call((/** @type {any} */ core) => core.backupHeader(), signal);
    return concat([new TextEncoder().encode(TITLE), this.#part(header), this.#part(value)]);
  }

  /** @returns {Promise<Uint8Array | undefined>} `undefined` after the last page, and after `close`. */
  async next() {
    const { done, value } = await this.#pages.next();
    return done ? undefined : this.#part(value);
  }

  close() {
    void this.#pages.return();
  }

  /** @param {Uint8Array} frame */
  #part(frame) {
    const length = bigEndian(frame.length);
    this.#checksum = crc32(frame, crc32(length, this.#checksum));
    return concat([length, bigEndian(this.#checksum), frame]);
  }
}
