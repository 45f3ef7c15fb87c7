// Warns about keys that look equal in JavaScript, JSON and Rust but are encoded differently
// (`docs/reference/surfaces.md#keys`).
// `core/src/api/ambiguous_keys.rs` has the same rules for CBOR. `core/tests/keys.tsv` tests both.

import { isA, tagOf } from "./realms.js";

/** How deep a key is searched. A key that contains itself ends here. */
const DEPTH = 64;

let hasWarned = false;

export const AMBIGUOUS = "ambiguous key: other clients may encode an equal key differently; use a string instead";

/** @param {unknown} value */
export const isAmbiguousNumber = (value) =>
  Object.is(value, -0) || (Number.isInteger(value) && !Number.isSafeInteger(value));

/**
 * Whether a value, apart from its members, is encoded differently from an equal value elsewhere.
 * @param {unknown} value
 * @returns {boolean}
 */
function differs(value) {
  if (typeof value === "bigint") return isAmbiguousNumber(Number(value)) && BigInt(Number(value)) === value;
  if (isA(value, Map)) return [...value.keys()].every((key) => typeof key === "string");
  return value === undefined || isA(value, Set) || isAmbiguousNumber(value);
}

/**
 * The same for a client that sends its keys as JSON, which has no dates, bytes, maps or non-finite numbers.
 * @param {unknown} value
 * @returns {boolean}
 */
export function isAlteredByJson(value) {
  if (typeof value === "number" && !Number.isFinite(value)) return true;
  const isContainer = Array.isArray(value) || tagOf(value) === "Object";
  return differs(value) || (typeof value === "object" && value !== null && !isContainer);
}

/**
 * Whether `test` holds for a value or any part of it.
 * @param {unknown} value
 * @param {(part: unknown) => boolean} test
 * @param {number} [depth]
 * @returns {boolean}
 */
export function hasPart(value, test, depth = DEPTH) {
  if (depth < 0 || test(value)) return true;
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return false;
  const isList = Array.isArray(value) || isA(value, Set);
  const members = isA(value, Map) ? [...value].flat() : isList ? value : Object.values(value);
  for (const member of members) if (hasPart(member, test, depth - 1)) return true;
  return false;
}

/** @type {(key: unknown, test?: (part: unknown) => boolean) => boolean} */
export const isAmbiguous = (key, test = differs) => hasPart(key, test);

/**
 * Warns about the first ambiguous key. The key is not logged, since it may be confidential.
 * @param {unknown} key
 * @param {(value: unknown) => boolean} [test]
 */
export function warnIfAmbiguous(key, test) {
  if (hasWarned || !isAmbiguous(key, test)) return;
  hasWarned = true;
  console.warn(`paxoskv: ${AMBIGUOUS}`);
}
