// Refuses input that is far too large before it is copied. The exact limits are settings, which the core applies.

import { PaxosError } from "./errors.js";
import { tagOf } from "./realms.js";

/** The highest `max_value` of any cluster, in bytes. */
export const MAX_VALUE = 32 << 20;

/** For keys and names, in bytes. It is well above any `max_key`, because the core shortens the BigInts in a key. */
export const MAX_KEY = 32 << 10;

/** @type {(what: string, limit: number) => PaxosError} */
export const tooLarge = (what, limit) =>
  new PaxosError("TooLarge", `${what} of more than ${limit} bytes is over the limit`);

/** @type {(item: any) => number} The characters or members of an item, each of which takes at least one byte. */
const lengthOf = (item) => (tagOf(item) === "Object" ? Object.keys(item).length : (item?.length ?? item?.size ?? 0));

/**
 * Returns a function to call with each part of one input. It throws once their lengths add up to more than `limit`.
 *
 * @type {(what: string, limit: number) => <T>(item: T) => T}
 */
export function sizeCheck(what, limit) {
  let size = 0;
  return (item) => {
    if ((size += lengthOf(item)) > limit) throw tooLarge(what, limit);
    return item;
  };
}
