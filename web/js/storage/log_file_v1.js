// Reads the first format of log files. `files.js` rewrites such a log in the current format when it opens the store.
//
// A record is the length of its body in 8 bytes, and then the body. Each of the two follows a checksum whose key is the
// record's index. An empty record ends the part that was synced before the file got its name; later ones were appended.
//
// This format has no pad, so a corrupt last record whose value fills a sector with zeros passes for a torn one.

import { isBlank, missesSector } from "./log_file.js";
import { SUM, toNumber } from "./seal.js";

/** @typedef {import("./log_file.js").Seals} Seals */

const HEAD = SUM + 8;

/** @type {(start: Uint8Array, seals: Seals) => boolean} Whether a file starts like a log of this format. */
export const hasFirstHead = (start, seals) => recordEnd(start, seals, 0, 0) > 0;

/**
 * The bodies in a file, without a torn last one. Throws if the file is damaged.
 *
 * @param {Uint8Array} bytes
 * @param {Seals} seals
 * @param {(what: string) => Error} damaged
 * @returns {Uint8Array[]}
 */
export function parseV1(bytes, seals, damaged) {
  const bodies = [];
  let start = 0;
  for (let end; (end = recordEnd(bytes, seals, bodies.length, start)) <= bytes.length; start = end) {
    const body = seals.unseal(bodies.length, bytes.subarray(start + HEAD, end));
    if (!body) break;
    bodies.push(body);
  }
  if (!bodies.some(({ length }) => length === 0) || !isTorn(bytes, seals, bodies.length, start)) {
    throw damaged(`has a corrupt record at byte ${start}`);
  }
  return bodies.filter(({ length }) => length > 0);
}

/**
 * Where a record ends, according to its head; `NaN` if the head is not intact.
 *
 * @type {(bytes: Uint8Array, seals: Seals, index: number, start: number) => number}
 */
function recordEnd(bytes, seals, index, start) {
  const length = seals.unseal(index, bytes.subarray(start, start + HEAD));
  return length?.length === 8 ? start + HEAD + SUM + toNumber(length) : NaN;
}

/**
 * Whether what follows the last intact record is nothing, or one torn write.
 *
 * @type {(bytes: Uint8Array, seals: Seals, index: number, start: number) => boolean}
 */
function isTorn(bytes, seals, index, start) {
  if (isBlank(bytes.subarray(start + HEAD))) return true;
  const end = recordEnd(bytes, seals, index, start);
  if (end > bytes.length) return true;
  if (end < bytes.length || !missesSector(bytes, start, bytes.length)) return false;
  if (end === bytes.length) return true;
  // The head is lost, so only a later record shows that this one was acknowledged.
  for (let at = start + 1; at + HEAD <= bytes.length; at++) {
    const length = toNumber(bytes.subarray(at + SUM));
    if (length > 0 && length < 2 ** 32 && recordEnd(bytes, seals, index + 1, at) > 0) return false;
  }
  return true;
}
