// Says what to do about a disk that takes no writes.

import { messageOf } from "../../common/errors.js";

const FULL = "the disk is full: free some space";

/** @type {Record<string, string>} */
const ADVICE = {
  EROFS: "the disk is read-only: set options.data to a writable volume, or use `memory`",
  ENOSPC: FULL,
  EDQUOT: FULL,
};

/** @param {unknown} error */
export function explain(error) {
  const advice = ADVICE[Object(error).code];
  return advice ? `${advice} (${messageOf(error)})` : messageOf(error);
}
