// From JavaScript to CBOR (RFC 8949). `docs/internals/formats.md#encoding` says what becomes of each type. Anything else is refused, with
// the path to it.

import { describe, invalid } from "./errors.js";
import { isA, tagOf } from "./realms.js";
import { MAX_VALUE, tooLarge } from "./sizes.js";

/** How deep items may nest, the outermost one included. A tag takes a level, too. */
const DEPTH = 64;
/** How many steps of a path a message shows. */
const STEPS = 8;

export const MAJOR = { POSITIVE: 0, NEGATIVE: 1, BYTES: 2, TEXT: 3, ARRAY: 4, MAP: 5, TAG: 6, SIMPLE: 7 };
export const TAG = { DATE_AS_TEXT: 0, DATE: 1, BIG: 2, BIG_NEGATIVE: 3, SET: 258, MAP: 259 };

/** The simple values, from 20 on. */
export const SIMPLE = [false, true, null, undefined];

/** The tags of the little-endian typed arrays of RFC 8746. */
export const TYPED_ARRAYS = new Map([
  ["Uint8ClampedArray", 68],
  ["Uint16Array", 69],
  ["Uint32Array", 70],
  ["BigUint64Array", 71],
  ["Int8Array", 72],
  ["Int16Array", 77],
  ["Int32Array", 78],
  ["BigInt64Array", 79],
  ["Float32Array", 85],
  ["Float64Array", 86],
]);

const utf8 = new TextEncoder();

/** Whether a text has half of a surrogate pair. In UTF-8 all such halves would be the same. */
export const isBroken = (text) => /\p{Surrogate}/u.test(text);

/**
 * The data item for a value. `what` it is begins the path to what cannot be written. It gives up after `limit` bytes.
 * With `likeJson`, fields that are `undefined` are omitted, and a long BigInt is written as a plain integer.
 */
export function encode(value, what = "value", { limit = MAX_VALUE, likeJson = false } = {}) {
  const encoder = new Encoder(limit, likeJson);
  try {
    encoder.item(value, DEPTH);
    return encoder.bytes.subarray(0, encoder.length);
  } catch (thrown) {
    if (thrown === FULL) throw tooLarge(what, limit);
    // A proxy or a getter may throw anything.
    const why = thrown instanceof Unfit ? thrown.message : `it cannot be read: ${describe(thrown)}`;
    const path = encoder.path.map((step) => (typeof step === "number" ? `[${step}]` : step));
    throw invalid(`${what}${path.slice(0, STEPS).join("")}${path.length > STEPS ? "…" : ""}: ${why}`);
  }
}

/** Something that has no data item. */
class Unfit extends Error {}

/** Thrown when the item would exceed the limit. */
const FULL = Symbol();

/** Whether a BigInt fits in 64 bits, but not in a number. Such an integer is decoded as a BigInt even without a tag. */
const isLong = (number) => number >= -(2n ** 63n) && number < 2n ** 64n && !Number.isSafeInteger(Number(number));

const className = (value) => value.constructor?.name || "an unnamed class";

/** The bits of the float of 16 bits that is exactly this number, if there is one. */
function half(number) {
  if (Number.isNaN(number)) return 0x7e00;
  const [sign, size] = [number < 0 || Object.is(number, -0) ? 0x8000 : 0, Math.abs(number)];
  if (size === Infinity) return sign | 0x7c00;
  const exponent = Math.max(Math.floor(Math.log2(size)), -14);
  const steps = size / 2 ** (exponent - 10);
  return size <= 65504 && Number.isInteger(steps) ? sign | (((exponent + 14) << 10) + steps) : undefined;
}

class Encoder {
  bytes = new Uint8Array(64);
  #view;
  length = 0;
  /** The steps to the item that is being written, and the objects on that way. */
  path = [];
  #around = [];
  #limit;
  #likeJson;

  constructor(limit, likeJson) {
    [this.#limit, this.#likeJson] = [limit, likeJson];
  }

  /** Call this before copying something that takes at least this many bytes. */
  #expect(more) {
    if (this.length + more > this.#limit) throw FULL;
  }

  /** Makes room for so many bytes more, and returns where they begin. */
  #room(more) {
    this.#expect(more);
    const at = this.length;
    this.length += more;
    if (this.length > this.bytes.length) {
      const before = this.bytes;
      this.bytes = new Uint8Array(Math.min(Math.max(this.length, 2 * before.length), this.#limit));
      this.bytes.set(before);
      this.#view = undefined;
    }
    return at;
  }

  /** Writes a first byte, and so many more by a method of `DataView`. */
  #number(first, length, set, number) {
    const at = this.#room(1 + length);
    this.bytes[at] = first;
    if (length > 0) (this.#view ??= new DataView(this.bytes.buffer))[set](at + 1, number);
  }

  #head(major, number) {
    const first = major << 5;
    if (number < 24) this.#number(first | number, 0);
    else if (number < 2 ** 8) this.#number(first | 24, 1, "setUint8", number);
    else if (number < 2 ** 16) this.#number(first | 25, 2, "setUint16", number);
    else if (number < 2 ** 32) this.#number(first | 26, 4, "setUint32", number);
    else this.#number(first | 27, 8, "setBigUint64", BigInt(number));
  }

  #string(major, bytes) {
    this.#head(major, bytes.length);
    const at = this.#room(bytes.length);
    this.bytes.set(bytes, at);
  }

  #text(text) {
    this.#expect(text.length);
    // A call of `TextEncoder` costs as much as a loop over hundreds of characters.
    if (text.length < 100 && !/[^\0-\x7f]/.test(text)) {
      this.#head(MAJOR.TEXT, text.length);
      const start = this.#room(text.length);
      for (let at = 0; at < text.length; at++) this.bytes[start + at] = text.charCodeAt(at);
    } else if (isBroken(text)) throw new Unfit("cannot encode a string with a lone surrogate");
    else this.#string(MAJOR.TEXT, utf8.encode(text));
  }

  item(value, depth) {
    this.#checkDepth(depth);
    switch (typeof value) {
      case "string":
        return this.#text(value);
      case "number":
        return this.#numeric(value);
      case "bigint":
        return this.#big(value);
      case "function":
      case "symbol":
        throw new Unfit(`cannot encode a ${typeof value}`);
    }
    if (SIMPLE.includes(value)) return this.#head(MAJOR.SIMPLE, 20 + SIMPLE.indexOf(value));
    this.#around.push(value);
    this.#object(value, depth - 1);
    this.#around.pop();
  }

  /** An object that contains itself never ends, so it is found when it is too deep. */
  #checkDepth(depth) {
    if (depth > 0) return;
    const isCircle = new Set(this.#around).size < this.#around.length;
    throw new Unfit(isCircle ? "it contains itself" : `nested deeper than ${DEPTH} levels`);
  }

  /** Writes a tag, and returns how deep the members of the tagged item may be. */
  #tag(tag, depth) {
    this.#checkDepth(depth);
    this.#head(MAJOR.TAG, tag);
    return depth - 1;
  }

  #member(step, value, depth) {
    this.path.push(step);
    this.item(value, depth);
    this.path.pop();
  }

  /** An integer where it is one that is exact, else the shortest float that is. */
  #numeric(number) {
    if (Number.isSafeInteger(number) && !Object.is(number, -0)) {
      return number < 0 ? this.#head(MAJOR.NEGATIVE, -1 - number) : this.#head(MAJOR.POSITIVE, number);
    }
    const short = half(number);
    if (short !== undefined) this.#number(0xf9, 2, "setUint16", short);
    else if (Math.fround(number) === number) this.#number(0xfa, 4, "setFloat32", number);
    else this.#number(0xfb, 8, "setFloat64", number);
  }

  /** With its tag, so that it comes back as a BigInt. In a key, the node makes an integer of it. */
  #big(number) {
    if (this.#likeJson && isLong(number)) {
      return number < 0n ? this.#head(MAJOR.NEGATIVE, ~number) : this.#head(MAJOR.POSITIVE, number);
    }
    // For a negative number CBOR has -1 - n, which is n with all bits inverted.
    const digits = (number < 0n ? ~number : number).toString(16).replace(/^0/, "");
    this.#expect(digits.length / 2);
    const pairs = (digits.length % 2 ? `0${digits}` : digits).match(/../g) ?? [];
    this.#head(MAJOR.TAG, number < 0n ? TAG.BIG_NEGATIVE : TAG.BIG);
    this.#string(MAJOR.BYTES, pairs.map((pair) => parseInt(pair, 16)));
  }

  #object(value, depth) {
    if (Array.isArray(value)) return this.#array(value, depth);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#plain(value, depth);
    if (isA(value, Uint8Array) || isA(value, ArrayBuffer)) return this.#byteString(value);
    if (ArrayBuffer.isView(value)) return this.#typedArray(value, depth);
    if (isA(value, Map)) return this.#map(this.#listOf(value), depth);
    if (isA(value, Set)) return this.#array(this.#listOf(value), this.#tag(TAG.SET, depth));
    if (!isA(value, Date)) return this.#plain(value, depth);
    this.#tag(TAG.DATE, depth);
    this.#numeric(value.getTime() / 1000);
  }

  #byteString(value) {
    this.#expect(value.byteLength);
    this.#string(MAJOR.BYTES, new Uint8Array(value));
  }

  #listOf(collection) {
    this.#expect(collection.size);
    return [...collection];
  }

  #array(members, depth) {
    // A getter could change it meanwhile.
    const { length } = members;
    this.#expect(length);
    this.#head(MAJOR.ARRAY, length);
    for (let at = 0; at < length; at++) this.#member(at, members[at], depth);
  }

  #typedArray(view, depth) {
    const tag = TYPED_ARRAYS.get(tagOf(view));
    if (!tag) throw new Unfit(`cannot encode a ${className(view)}`);
    this.#tag(tag, depth);
    this.#string(MAJOR.BYTES, new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
  }

  #map(pairs, depth) {
    // It would come back as an object otherwise.
    const inner = pairs.every(([key]) => typeof key === "string") ? this.#tag(TAG.MAP, depth) : depth;
    this.#head(MAJOR.MAP, pairs.length);
    pairs.forEach(([key, value], at) => {
      this.#member(`.keys()[${at}]`, key, inner);
      this.#member(`.values()[${at}]`, value, inner);
    });
  }

  /** An object that is nothing but its properties. */
  #plain(value, depth) {
    // Of whatever window it is, `Object.prototype` has no prototype itself.
    if (Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype)) {
      throw new Unfit(`cannot encode an instance of ${className(value)}: use a plain object`);
    }
    const keys = Object.keys(value).filter((key) => !this.#likeJson || value[key] !== undefined);
    this.#head(MAJOR.MAP, keys.length);
    for (const key of keys) {
      this.path.push(`.${key}`);
      this.item(key, depth);
      this.item(value[key], depth);
      this.path.pop();
    }
  }
}
