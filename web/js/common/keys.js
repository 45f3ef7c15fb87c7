// Checks the keys of the full builds and of "paxoskv/http".

import { hasPart, warnIfAmbiguous } from "./ambiguous_keys.js";
import { decode } from "./decode.js";
import { encode } from "./encode.js";
import { PaxosError, invalid } from "./errors.js";
import { named } from "./names.js";
import { MAX_KEY } from "./sizes.js";

/**
 * `undefined` is usually a missing ID, and all calls with that slip would share one key. A stored key that contains it
 * can still be read and erased.
 *
 * @type {(key: unknown, what: string, isWrite: boolean) => void}
 */
export function checkDefined(key, what, isWrite) {
  if (key === undefined) throw invalid(`${what}: expected a key, but got undefined`);
  if (isWrite && hasPart(key, (part) => part === undefined)) {
    throw invalid(`${what}: a part of it is undefined; leave that out, or use null`);
  }
}

/** @param {unknown} key */
export function encodeKey(key, isWrite = false, what = "key") {
  const bytes = encode(key, what, { limit: MAX_KEY });
  checkDefined(key, what, isWrite);
  warnIfAmbiguous(key);
  return bytes;
}

/** @param {Uint8Array} bytes */
export const nameOfKey = (bytes) => named("key", decode(bytes));

/** The codes of the core's errors that concern one key, but do not name it. */
const ABOUT_KEY = ["InvalidArgument", "LeaseEnded", "TooLarge", "WriteOnce"];

/**
 * Names the key in the error of a write.
 *
 * @template T
 * @param {Uint8Array} bytes
 * @param {Promise<T>} write
 * @param {AbortSignal} [signal] Its reason is passed on unchanged.
 */
export async function namingKey(bytes, write, signal) {
  try {
    return await write;
  } catch (error) {
    const isOwn = error instanceof PaxosError && ABOUT_KEY.includes(error.code) && error !== signal?.reason;
    throw isOwn ? new PaxosError(error.code, `${nameOfKey(bytes).slice(0, 200)}: ${error.message}`) : error;
  }
}
