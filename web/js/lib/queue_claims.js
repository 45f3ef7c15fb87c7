// Queued lock requests with a `ttl` or a `session` (`docs/internals/protocol.md#locks-among-tabs`).
//
// The row of an ordinary request is over when its session ends or its tab closes. Neither suits these requests: a TTL
// outlives the tab, and a given session outlives the request. So each holds a claim in the cluster, the leadership of
// an election that nobody else enters, and its row is over when that ends.

import { randomHex } from "./channel.js";
import { encode } from "./encode.js";
import { startClaim } from "./tenure.js";

/** @typedef {import("./tab.js").Tab} Tab */
/** @typedef {{ name: string, generation: number }} Claim */

/**
 * The `node` of a row with a TTL. Tabs end a row's session once that Web Lock is free. Browsers refuse names that
 * start with "-", so a tab of a release without TTLs fails with `Refused` instead of ending the session early.
 */
export const NO_NODE = "-";

/**
 * The name of what keeps a row in force.
 * @param {{ session: string, claim?: Claim }} row
 */
export const leaseOf = ({ session, claim }) => claim?.name ?? session;

/**
 * @param {Tab} tab
 * @param {import("./tenure.js").Tenure} tenure
 * @param {AbortSignal[]} signals
 * @returns {Promise<{ holding: any, claim?: Claim }>}
 */
export async function openClaim(tab, tenure, signals) {
  const name = `paxoskv/queue/${randomHex(16)}`;
  /** @type {Parameters<typeof startClaim>[2]} */
  const prepare = (core) => core.campaign(name, encode(0), Infinity, false);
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
