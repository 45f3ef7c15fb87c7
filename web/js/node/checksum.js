// The checksum of `src/ports/log.rs`, by the runtime's SHA-256.

import { createHash } from "node:crypto";

import { SUM, toBytes } from "../storage/seal.js";

/** @type {import("../storage/stores.js").Checksum} */
export function checksum(key, value) {
  return createHash("sha256").update(toBytes(key.length)).update(key).update(value).digest().subarray(0, SUM);
}
