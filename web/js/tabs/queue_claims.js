// Queued lock requests with a `ttl` or a `session` (`docs/internals/protocol.md#locks-among-tabs`).
//
// The row of an ordinary request is over when its session ends or its tab closes. Neither suits these requests: a TTL
// outlives the tab, and a given session outlives the request. So each holds a claim in the cluster, the leadership of
// an election that nobody else enters, and its row is over when that ends.
//
// A row with a TTL is synced and names no tab, so it outlives the tab that added it.

import { randomHex } from "../browser/channel.js";
import { encode } from "../common/encode.js";
import { startClaim } from "../member/tenure.js";

/** @typedef {import("../member/tab.js").Tab} Tab */
/** @typedef {import("../storage/queue_leases.js").Claim} Claim */

/**
 * @param {Tab} tab
 * @param {import("../member/tenure.js").Tenure} tenure
 * @param {AbortSignal[]} signals
 * @returns {Promise<{ holding: any, claim?: Claim }>}
 */
export async function openClaim(tab, tenure, signals) {
  const name = `paxoskv/queue/${randomHex(16)}`;
  /** @type {Parameters<typeof startClaim>[2]} */
  const prepare = (core) => core.campaign(name, encode(0), Infinity, false, false);
  const holding = await startClaim(tab, tenure, prepare, Infinity, signals);
  return { holding, claim: { name, generation: holding.token() } };
}

/**
 * Resolves when a claim has ended. It was chosen before its row was written, and a watch starts with a quorum read.
 *
 * @param {Tab} tab
 * @param {Claim} claim
 * @param {AbortSignal} signal
 */
export async function claimEnded(tab, { name, generation }, signal) {
  for await (const state of tab.iterate((core) => core.observe(name), signal)) {
    if (state.vacant || state.generation > generation) return;
  }
  throw await tab.closed;
}
