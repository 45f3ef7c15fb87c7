// The format of a log file of `files.js`. It follows the native store (`node/src/storage/frame.rs`).
//
// | bytes of the header | content                                                        |
// |---------------------|----------------------------------------------------------------|
// | 8, 4                | `PXKVJLOG`, and the version of the format                      |
// | 8                   | checksum of the rest of the header                             |
// | 8                   | the reserved length: a shorter file has been truncated         |
// | 8                   | the end of the frames that were written when the file was made |
// | 476                 | a random pad                                                   |
//
// | bytes of a frame | content                                        |
// |------------------|------------------------------------------------|
// | 4, 4             | the length of the body, twice                  |
// | 8                | checksum of the frame's offset and of its body |
// | …                | the body, exclusive-or the pad                 |
// | 1                | `FF`                                           |
//
// Numbers are little-endian. A frame's first 16 bytes lie within one sector. The reserved space is all zeros, so a torn
// write leaves sectors of zeros, or zeros from some byte on. Damage looks different, because no written sector is all
// zeros (the pad), no frame ends in zero, and no value can pass for a frame (the pad again).

import { concat } from "../common/decode.js";
import { SUM, toBytes, toNumber } from "./seal.js";

/**
 * @typedef {object} Seals Checksums: see `seal.js`.
 * @property {(key: number | string, value: Uint8Array) => Uint8Array} seal
 * @property {(key: number | string, sealed: Uint8Array) => Uint8Array | undefined} unseal
 */

/** A disk writes this many bytes atomically. */
export const SECTOR = 512;

const MAGIC = Uint8Array.from("PXKVJLOG", (letter) => letter.charCodeAt(0));
/** The first format, without a header, is read by `log_file_v1.js`. */
const FORMAT = 2;
const HEADER_START = MAGIC.length + 4;
const PAD = SECTOR - HEADER_START - SUM - 16;
const HEAD = 8 + SUM;
const END = 0xff;

/** @type {(bytes: Uint8Array) => boolean} */
export const isBlank = (bytes) => !bytes.some(Boolean);

/** @type {(bytes: Uint8Array) => boolean} */
export const hasHeader = (bytes) => MAGIC.every((byte, at) => bytes[at] === byte);

/** @type {(bytes: Uint8Array, at: number) => number} Bytes past the end count as zeros. */
const uint32 = (bytes, at) =>
  ((bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0;

/** @type {(offset: number) => number} */
const nextSector = (offset) => offset - (offset % SECTOR) + SECTOR;

/** @type {(end: number) => number} The offset of the frame that follows one that ends here. */
const frameStart = (end) => (nextSector(end) - end < HEAD ? nextSector(end) : end);

/** @type {(bytes: Uint8Array, from: number, to: number) => boolean} Whether a sector's part of this range is blank. */
export function missesSector(bytes, from, to) {
  for (let at = from; at < to; at = nextSector(at)) {
    if (isBlank(bytes.subarray(at, Math.min(nextSector(at), to)))) return true;
  }
  return false;
}

/** The layout of one log file. It does no I/O. */
export class LogFile {
  /** The offset after the last frame. */
  end = SECTOR;
  /** The length that the file must have, in bytes. */
  reserved = SECTOR;

  #seals;
  /** The offset after the initial frames. They were synced before the file got its name, so they cannot be torn. */
  #initialEnd = SECTOR;
  /** @type {Uint8Array} */
  #pad = crypto.getRandomValues(new Uint8Array(PAD));

  /** @param {Seals} seals */
  constructor(seals) {
    this.#seals = seals;
  }

  /**
   * The content of a new file, without the zeros at its end. After the frames were made with `append`, and without
   * further bodies, that is only its header.
   *
   * @param {Uint8Array[]} bodies
   * @param {number} spare The bytes to reserve for later frames.
   * @returns {Uint8Array}
   */
  create(bodies, spare) {
    const frames = bodies.map((body) => this.append(body));
    this.#initialEnd = this.end;
    this.reserved = this.end + spare;
    return concat([this.header(), ...frames]);
  }

  /** @returns {Uint8Array} */
  header() {
    const fields = concat([toBytes(this.reserved), toBytes(this.#initialEnd), this.#pad]);
    return concat([MAGIC, toBytes(FORMAT).subarray(0, 4), this.#seals.seal("header", fields)]);
  }

  /**
   * Advances `end`, and returns the bytes to write at its previous value.
   *
   * @param {Uint8Array} body Not empty.
   * @returns {Uint8Array}
   */
  append(body) {
    const start = frameStart(this.end);
    const length = toBytes(body.length).subarray(0, 4);
    const sealed = this.#seals.seal(start, body);
    this.#mask(sealed.subarray(SUM), start);
    const bytes = concat([new Uint8Array(start - this.end), length, length, sealed, Uint8Array.of(END)]);
    this.end += bytes.length;
    return bytes;
  }

  /**
   * The bodies in a file, without a torn last one. Throws if the file is damaged.
   *
   * @param {Uint8Array} bytes
   * @param {(what: string) => Error} damaged
   * @returns {Uint8Array[]}
   */
  parse(bytes, damaged) {
    this.parseHeader(bytes, bytes.length, damaged);
    const bodies = [];
    for (let body; (body = this.next(bytes, 0)); ) bodies.push(body);
    this.checkRest(bytes, 0, damaged);
    return bodies;
  }

  /**
   * Advances `end` and returns the next body, if `bytes` has an intact frame there.
   *
   * @param {Uint8Array} bytes A part of the file.
   * @param {number} base The part's offset, a multiple of `SECTOR`.
   */
  next(bytes, base) {
    const start = frameStart(this.end);
    const body = this.#bodyAt(bytes, start - base, base);
    if (body) this.end = start + HEAD + body.length + 1;
    return body;
  }

  /** @type {(bytes: Uint8Array, base: number) => number} How long the part must be to hold the next frame. */
  lengthForNext(bytes, base) {
    const start = frameStart(this.end) - base;
    return start + HEAD + (uint32(bytes, start) === uint32(bytes, start + 4) ? uint32(bytes, start) : 0) + 1;
  }

  /** @type {(bytes: Uint8Array, base: number, damaged: (what: string) => Error) => void} For the file's last part. */
  checkRest(bytes, base, damaged) {
    const start = frameStart(this.end);
    if (this.end < this.#initialEnd || !this.#isTorn(bytes, start - base, base)) {
      throw damaged(`has a corrupt record at byte ${start}`);
    }
  }

  /** @type {(bytes: Uint8Array, fileLength: number, damaged: (what: string) => Error) => void} */
  parseHeader(bytes, fileLength, damaged) {
    if (bytes.length < SECTOR) throw damaged("is truncated");
    const format = uint32(bytes, MAGIC.length);
    if (format !== FORMAT) throw damaged(`has the unknown format ${format}, unless a newer release wrote it`);
    const fields = this.#seals.unseal("header", bytes.subarray(HEADER_START, SECTOR));
    if (!fields) throw damaged("has a corrupt header");
    this.reserved = toNumber(fields);
    this.#initialEnd = toNumber(fields.subarray(8));
    this.#pad = new Uint8Array(fields.subarray(16));
    if (fileLength < this.reserved) throw damaged("is truncated");
  }

  /** @type {(body: Uint8Array, start: number) => void} Applies or removes the pad, in place. */
  #mask(body, start) {
    const [pad, length] = [this.#pad, body.length];
    // A division for each byte would take most of the time of a rewrite.
    for (let at = 0, inPad = start % PAD; at < length; inPad = 0) {
      for (; inPad < PAD && at < length; at++, inPad++) body[at] = (body[at] ?? 0) ^ (pad[inPad] ?? 0);
    }
  }

  /** @type {(bytes: Uint8Array, start: number, base: number) => Uint8Array | undefined} An intact frame's body. */
  #bodyAt(bytes, start, base) {
    const length = uint32(bytes, start);
    if (length === 0 || length !== uint32(bytes, start + 4) || start + HEAD + length >= bytes.length) return undefined;
    const sealed = new Uint8Array(bytes.subarray(start + 8, start + HEAD + length));
    this.#mask(sealed.subarray(SUM), base + start);
    return this.#seals.unseal(base + start, sealed);
  }

  /**
   * Whether what follows the last intact frame is nothing, or one torn write. A frame is written only after the
   * previous one is durable, so anything else is damage to an acknowledged frame.
   *
   * @type {(bytes: Uint8Array, start: number, base: number) => boolean}
   */
  #isTorn(bytes, start, base) {
    let last = bytes.length - 1;
    while (last >= start && bytes[last] === 0) last--;
    for (let at = start + 1; at <= last; at++) if (this.#bodyAt(bytes, at, base)) return false;
    if (last < start + HEAD || isBlank(bytes.subarray(start, nextSector(start)))) return true;
    const length = uint32(bytes, start);
    const marker = start + HEAD + length;
    if (length !== uint32(bytes, start + 4) || marker >= bytes.length) return false;
    return last < marker || (last === marker && missesSector(bytes, start, marker + 1));
  }
}
