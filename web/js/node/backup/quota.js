// The limit on what an instance restores. A store is kept in memory, and running out of that ends the application.

import { PaxosError } from "../../common/errors.js";
import { defaultQuota } from "../../storage/quota.js";

/** A full store can exceed its quota by this factor, because locks and sessions have reserves. */
const RESERVES = 1.25;

/**
 * A low `quota` limits only later writes.
 *
 * @type {(plan: import("../../storage/quota.js").Plan, quota: number | undefined) => Promise<number>} In bytes.
 */
export const restorableBytes = async (plan, quota = 0) => RESERVES * Math.max(quota, (await defaultQuota(plan))());

/** @type {(what: string, bytes: number, limit: number) => void} `bytes` are counted as the quota counts them. */
export function checkFits(what, bytes, limit) {
  if (bytes <= limit) return;
  const quota = Math.round(limit / RESERVES);
  const advice = "give all instances the `quota` of the old cluster, and six times that in memory";
  throw new PaxosError("Storage", `${what} exceeds this instance's quota of ${quota} bytes: ${advice}`);
}
