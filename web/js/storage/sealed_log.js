// The bytes in an application's store (`docs/internals/formats.md#custom-stores`).
//
// Each entry has its length, so a store may split or join entries. Its checksum covers its position, so a log with a
// missing, repeated or reordered entry is refused.
//
// Numbers are little-endian.
//
// | Bytes | Field |
// |---|---|
// | 1 | Version: 1 |
// | 1 | 1 in the last entry of a batch, otherwise 0 |
// | 4 | Length of the checksum and the body |
// | 8 | The opening that wrote the entry |
// | 8 | Checksum |
// | rest | Body: puts and removals, as in `web/src/entries.rs` |
//
// The checksum is the start of the SHA-256 hash of a label's length (8 bytes), the label and the body. The label is the
// entry's offset in the log, the batch flag and the opening, in decimal and separated by spaces.

import { concat } from "../common/decode.js";
import { damaged, toBytes, toNumber } from "./seal.js";

/** @typedef {ReturnType<typeof import("./seal.js").sealsBy>} Seals */

const VERSION = 1;
/** The bytes of an entry's version, its end-of-batch flag, its length and the opening that wrote it. */
const HEADER = 14;

/** @type {WeakSet<Uint8Array>} Whole logs, each in a buffer that its store does not keep. They need no copy. */
export const unshared = new WeakSet();

/** @param {Uint8Array[]} pieces */
export const lengthOf = (pieces) => pieces.reduce((sum, { length }) => sum + length, 0);

/**
 * @param {Seals} seals
 * @param {number} opening
 * @param {number} offset Where the batch starts in the log, in bytes.
 * @param {Uint8Array[]} entries
 */
export function sealBatch(seals, opening, offset, entries) {
  return entries.map((entry, index) => {
    const endsBatch = Number(index === entries.length - 1);
    const sealed = seals.seal(`${offset} ${endsBatch} ${opening}`, entry);
    const header = Uint8Array.of(VERSION, endsBatch, 0, 0, 0, 0, ...toBytes(opening));
    new DataView(header.buffer).setUint32(2, sealed.length, true);
    offset += HEADER + sealed.length;
    return concat([header, sealed]);
  });
}

/**
 * Returns the entries of a log, in a copy that the store cannot change, and the opening that wrote the last one.
 *
 * @param {Seals} seals
 * @param {Uint8Array[]} pieces
 */
export function unsealLog(seals, pieces) {
  const log = pieces.find((piece) => unshared.has(piece)) ?? concat(pieces);
  const view = new DataView(log.buffer);
  const entries = [];
  let opening = 0;
  for (let offset = 0, endsBatch = 1; offset < log.length || !endsBatch; ) {
    const start = offset + HEADER;
    if (start > log.length) throw damaged("its last write is incomplete");
    if (log[offset] !== VERSION) {
      throw new Error(`this seat's store is damaged or from a newer release: unknown format at byte ${offset}`);
    }
    endsBatch = view.getUint8(offset + 1);
    opening = toNumber(log.subarray(offset + 6));
    const end = start + view.getUint32(offset + 2, true);
    const entry = end <= log.length && seals.unseal(`${offset} ${endsBatch} ${opening}`, log.subarray(start, end));
    if (!entry) throw damaged(`the entry at byte ${offset} is corrupt, incomplete or out of order`);
    entries.push(entry);
    offset = end;
  }
  return { entries, opening };
}
