// Reads a store that `paxoskv restore` has written: see `node/src/storage/frame.rs`.
//
// Such a store consists of the segments of its first opening, has only puts, and was closed cleanly. So unlike a native
// node, this accepts no torn batch.

import { Buffer } from "node:buffer";
import { dirname } from "node:path";

import { crc32 } from "../../common/backup.js";
import { readStart } from "../../storage/files.js";
import { fs } from "../disk/fs.js";
import { checkFits } from "./quota.js";

const MAGIC = "PXKVSTOR\x01\0\0\0";
const SECTOR = 512;
/** The offsets of a header's salt and checksum, and the length of a frame's head. */
const [SALT, HEADER_SUM, HEAD] = [48, 56, 12];
const PUT = 1;

/** A record counts towards the quota with at least this many bytes more than it has here. */
const PER_RECORD = 100;

/** The key of the record that identifies a store. A restore writes it last, and a node first. */
const META = Buffer.from("\x64meta");

/**
 * @param {string[]} segments Their paths, in order.
 * @param {number} limit In bytes of the quota.
 * @returns {Promise<Uint8Array[] | undefined>} Entries as in `src/entries.rs`, unless a node has written the store.
 */
export async function readRestored(segments, limit) {
  const entries = [];
  let [hasMeta, size] = [false, 0];
  for (const path of segments) {
    // Any other file may be too large to read.
    if (!hasHeader(asBuffer(await readStart(fs, path, SECTOR)))) throw damaged(path);
    for (const body of bodiesOf(asBuffer(await fs.readFile(path)), path)) {
      if (body.readBigUInt64LE() !== BigInt(entries.length)) throw new Error(`a batch before ${path} is missing`);
      const entry = body.subarray(8);
      const keys = convert(entry);
      if (hasMeta || !keys) return undefined;
      hasMeta = keys.some((key) => key.equals(META));
      size += entry.length + PER_RECORD * keys.length;
      checkFits(`the restored store in ${dirname(path)}`, size, limit);
      entries.push(new Uint8Array(entry));
    }
  }
  if (!hasMeta) throw new Error("it is incomplete");
  return entries;
}

/** @type {(bytes: Uint8Array) => Buffer} */
const asBuffer = ({ buffer, byteOffset, length }) => Buffer.from(buffer, byteOffset, length);

/** @param {string} path */
const damaged = (path) => new Error(`${path} is damaged, or from a newer release`);

/** @param {Buffer} bytes */
function hasHeader(bytes) {
  if (bytes.length < SECTOR || bytes.toString("latin1", 0, MAGIC.length) !== MAGIC) return false;
  return crc32(bytes.subarray(0, HEADER_SUM)) === bytes.readUInt32LE(HEADER_SUM);
}

/** @type {(bytes: Buffer, path: string) => Generator<Buffer>} */
function* bodiesOf(bytes, path) {
  const pad = padOf(bytes.readBigUInt64LE(SALT));
  let start = SECTOR;
  for (let length; start + HEAD <= bytes.length && (length = bytes.readUInt32LE(start)) > 0; ) {
    const [from, end] = [start + HEAD, start + HEAD + length + 1];
    if (length < 8 || end > bytes.length) throw damaged(path);
    for (let at = from; at < end - 1; at++) bytes[at] = Number(bytes[at]) ^ Number(pad[at % SECTOR]);
    const body = bytes.subarray(from, end - 1);
    if (crc32(body) !== bytes.readUInt32LE(start + 8)) throw damaged(path);
    yield body;
    const rest = SECTOR - (end % SECTOR);
    start = rest < HEAD ? end + rest : end;
  }
  if (bytes.subarray(start).some(Boolean)) throw damaged(path);
}

/** SplitMix64. */
function padOf(/** @type {bigint} */ salt) {
  const pad = Buffer.alloc(SECTOR);
  /** @type {(number: bigint, shift: bigint, factor: bigint) => bigint} */
  const mix = (number, shift, factor) => BigInt.asUintN(64, (number ^ (number >> shift)) * factor);
  for (let at = 0, state = salt; at < SECTOR; at += 8) {
    state = BigInt.asUintN(64, state + 0x9e3779b97f4a7c15n);
    pad.writeBigUInt64LE(mix(mix(mix(state, 30n, 0xbf58476d1ce4e5b9n), 27n, 0x94d049bb133111ebn), 31n, 1n), at);
  }
  return pad;
}

/**
 * Turns a batch's changes into an entry, in place: the length of each value moves behind its key.
 *
 * @type {(changes: Buffer) => Buffer[] | undefined} The keys, if all changes are puts.
 */
function convert(changes) {
  const keys = [];
  for (let at = 0; at < changes.length; ) {
    if (changes[at] !== PUT) return undefined;
    const [key, value] = [changes.readUInt32LE(at + 1), changes.readUInt32LE(at + 5)];
    changes.copyWithin(at + 5, at + 9, at + 9 + key).writeUInt32LE(value, at + 5 + key);
    keys.push(changes.subarray(at + 5, at + 5 + key));
    at += 9 + key + value;
  }
  return keys;
}
