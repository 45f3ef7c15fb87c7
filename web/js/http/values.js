// Keys and values of "paxoskv/http". They travel as JSON, in which `{ "$cbor": HEX }` stands for any other item.

import { hasPart, isAlteredByJson, warnIfAmbiguous } from "../common/ambiguous_keys.js";
import { decode } from "../common/decode.js";
import { encode } from "../common/encode.js";
import { PaxosError, invalid, messageOf } from "../common/errors.js";
import { checkDefined, encodeKey } from "../common/keys.js";
import { MAX_KEY, sizeCheck } from "../common/sizes.js";
import { checked } from "./request.js";

const HEX = "0123456789abcdef";

/** A string or a number in JSON text. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/g;

/** Paths that URL parsers or proxies normalise: those with empty, `.` or `..` segments. */
const NORMALISED = /(^|\/)(\/|\.\.?(\/|$))/;

/** @param {Uint8Array} bytes Returns JSON text. */
function escape(bytes) {
  // A string for each byte would be slow for large values.
  const digits = new Uint8Array(2 * bytes.length);
  bytes.forEach((byte, at) => {
    digits[2 * at] = HEX.charCodeAt(byte >> 4);
    digits[2 * at + 1] = HEX.charCodeAt(byte & 15);
  });
  return `{"$cbor":"${new TextDecoder().decode(digits)}"}`;
}

/** @type {(part: unknown) => boolean} */
const needsEscape = (part) => isAlteredByJson(part) || typeof part === "bigint" || Object.hasOwn(Object(part), "$cbor");

/**
 * Plain JSON where that stands for the same item, because an escape doubles the size, and proxies limit that.
 *
 * @type {(value: unknown, bytes: Uint8Array) => string}
 */
function toJson(value, bytes) {
  const text = hasPart(value, needsEscape) ? undefined : JSON.stringify(value);
  // JSON can be six times as long as the item, which a node would refuse.
  return text !== undefined && text.length <= 2 * bytes.length + '{"$cbor":""}'.length ? text : escape(bytes);
}

/** @type {(key: unknown, isWrite: boolean, what: string) => string} A key as `JSON.stringify` converts it. */
function untyped(key, isWrite, what) {
  const check = sizeCheck(what, MAX_KEY);
  let text;
  try {
    text = JSON.stringify(key, (_, part) => check(part));
  } catch (error) {
    throw error instanceof PaxosError ? error : invalid(`${what}: ${messageOf(error)}`);
  }
  checkDefined(key, what, isWrite);
  if (text === undefined) throw invalid(`${what}: JSON has no ${typeof key}`);
  warnIfAmbiguous(key, isAlteredByJson);
  return text;
}

/** @param {string} text */
function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** @param {{ $cbor: string }} escaped */
function unescape(escaped) {
  const digit = (/** @type {number} */ at) => HEX.indexOf(escaped.$cbor.charAt(at));
  try {
    return decode(new Uint8Array(escaped.$cbor.length / 2).map((_, at) => 16 * digit(2 * at) + digit(2 * at + 1)));
  } catch {
    // JavaScript has no such value.
    return escaped;
  }
}

/**
 * Replaces the escapes in parsed JSON. A reviver could not, because it cannot produce `undefined`.
 *
 * @param {any} json
 * @returns {any}
 */
function revive(json) {
  if (typeof json !== "object" || json === null) return json;
  const names = Object.keys(json);
  if (names.length === 1 && typeof json.$cbor === "string") return unescape(json);
  for (const name of names) json[name] = revive(json[name]);
  return json;
}

export class Codec {
  #isTyped;

  /** @param {boolean} isTyped Whether keys are encoded as in the other entry points, or converted to JSON. */
  constructor(isTyped) {
    this.#isTyped = isTyped;
  }

  /**
   * A key as a node reads it: as JSON if it parses, and otherwise as a string.
   *
   * @param {unknown} key
   */
  key(key, isWrite = false, what = "key") {
    const isExact = this.#isTyped || typeof key === "string";
    const text = checked(() => (isExact ? toJson(key, encodeKey(key, isWrite, what)) : untyped(key, isWrite, what)));
    const isBare = typeof key === "string" && key !== "" && !isJson(key) && !NORMALISED.test(key);
    return isBare ? key : text.replaceAll("/", "\\u002f");
  }

  /** @param {unknown} value */
  value(value) {
    return checked(() => toJson(value, encode(value, "value", { likeJson: true })));
  }

  /**
   * Parses a response. `entry` then decodes the keys and values in it.
   *
   * @param {string} text
   */
  parse(text) {
    const exact = (/** @type {string} */ token) =>
      /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? escape(encode(BigInt(token))) : token;
    return JSON.parse(/\d{16}/.test(text) ? text.replace(TOKEN, exact) : text);
  }

  /** @param {any} entry */
  entry(entry) {
    if (entry?.key && this.#isTyped) entry.key = revive(entry.key);
    if (entry?.value) entry.value = revive(entry.value);
    return entry;
  }
}
