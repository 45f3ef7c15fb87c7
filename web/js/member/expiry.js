// Reads a key's deadline and TTL.

import { clock } from "../common/clock.js";
import { nameOfKey } from "../common/keys.js";
import { anySignal } from "../common/signals.js";
import { timed } from "./calls.js";

/**
 * @param {import("./tab.js").Tab} tab
 * @param {Uint8Array} key
 * @param {import("./mutable.js").Options} options
 * @returns {Promise<import("../types/cluster.js").Expiry | undefined>}
 */
export function readExpiry(tab, key, { bucket, timeout, signal }) {
  /** @param {AbortSignal} late */
  const read = (late) =>
    timed(tab, { timeout, signal: anySignal(signal, late) }, (core) => core.expiry(bucket, key));
  return clock.within(timeout, () => tab.timedOut(nameOfKey(key)), read);
}
