// Reads the log entries of `src/entries.rs`.

import { Buffer } from "node:buffer";

/**
 * Calls `visit` for each change in an entry. `key` has one character for each byte, and the change is
 * `entry[start..end]`.
 *
 * @param {Uint8Array} entry
 * @param {(key: string, isPut: boolean, start: number, end: number) => void} visit
 */
export function eachChange(entry, visit) {
  const bytes = Buffer.from(entry.buffer, entry.byteOffset, entry.length);
  const after = (/** @type {number} */ at) => (at + 4 <= bytes.length ? at + 4 + bytes.readUInt32LE(at) : Infinity);
  for (let start = 0, end; start < bytes.length; start = end) {
    const [isPut, keyEnd] = [bytes[start] !== 0, after(start + 1)];
    end = isPut ? after(keyEnd) : keyEnd;
    if (end > bytes.length) throw new Error("this seat's store has an unknown format");
    visit(bytes.toString("latin1", start + 5, keyEnd), isPut, start, end);
  }
}
