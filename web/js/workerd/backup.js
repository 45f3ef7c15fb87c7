// Streams a backup file: see "Backup files" in docs/internals/formats.md.

import { clock } from "../common/clock.js";
import { concat } from "../common/decode.js";
import { unlessAborted } from "../common/waiting.js";

const TITLE = "PaxosKV backup 1\n";

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, sum) => {
  for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
  return sum;
});

/**
 * Continues a CRC-32. `node:zlib` needs a compatibility flag, and crc32fast adds 16 kB of tables to the WebAssembly.
 *
 * @type {(bytes: Uint8Array, before: number) => number}
 */
function crc32(bytes, before) {
  return ~bytes.reduce((sum, byte) => (sum >>> 8) ^ Number(CRC_TABLE[(sum ^ byte) & 255]), ~before);
}

/** @param {number} number */
const bigEndian = (number) => Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number);

/**
 * Resolves once the snapshot exists, so that a Worker can still respond with an error. Later pages are read on demand.
 *
 * @param {import("../member/tab.js").Tab} tab
 * @param {number} timeout In milliseconds.
 */
export async function streamBackup(tab, timeout) {
  let checksum = 0;
  const part = (/** @type {Uint8Array} */ frame) => {
    const length = bigEndian(frame.length);
    checksum = crc32(frame, crc32(length, checksum));
    return concat([length, bigEndian(checksum), frame]);
  };
  const pages = tab.iterate((/** @type {any} */ core) => core.backupPages(), undefined);
  const begin = async (/** @type {AbortSignal} */ late) => {
    const { value } = await unlessAborted(pages.next(), late);
    const header = await tab.call((/** @type {any} */ core) => core.backupHeader(), late);
    return concat([new TextEncoder().encode(TITLE), part(header), part(value)]);
  };
  const first = await clock.within(timeout, () => tab.timedOut(), begin).catch(async (error) => {
    await pages.return();
    throw error;
  });
  // RPC carries only byte streams.
  return new ReadableStream({
    type: "bytes",
    start: (stream) => stream.enqueue(first),
    async pull(stream) {
      const { done, value } = await pages.next();
      if (!done) return stream.enqueue(part(value));
      stream.close();
      stream.byobRequest?.respond(0);
    },
    cancel: () => void pages.return(),
  });
}
