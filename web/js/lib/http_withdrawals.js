// Withdraws lock requests of "paxoskv/http" that got no answer, and that a node could still grant to their session.

import { GRACE, PATIENCE } from "./http_call.js";
import { PaxosError, query, unlessAborted } from "./http_request.js";
import { claimsOf } from "./http_session.js";

/**
 * @typedef {import("./http_nodes.js").Nodes} Nodes
 * @typedef {{ path: string, what: string, parameters: { name?: string }, isUnanswered?: boolean }} Claim
 */

/**
 * For the claims of each session, the withdrawals that have no answer yet. One that never gets an answer stays.
 *
 * @type {WeakMap<object, Map<string, Promise<void>>>}
 */
const withdrawals = new WeakMap();

/**
 * Records that a call neither holds nor requests its claim any more.
 *
 * A release without a token withdraws the call's unanswered attempts. It would also release another call's hold, so the
 * last call for the claim sends it, and to one node only.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {string} session
 */
export function finish(nodes, claim, session) {
  const claims = claimsOf.get(session);
  if (!claims?.delete(claim) || !claim.isUnanswered) return;
  const other = [...claims].find(({ what }) => what === claim.what);
  if (other) return void (other.isUnanswered = true);
  const pending = withdrawals.get(claims) ?? new Map();
  const path = claim.path + query({ ...claim.parameters, session });
  const withdraw = async () => {
    try {
      // Only a 404 is final.
      for (;;) await nodes.send({ method: "DELETE", path, limit: PATIENCE + GRACE });
    } catch (error) {
      if (!(error instanceof PaxosError && error.outcomeUnknown)) pending.delete(claim.what);
    }
  };
  if (!pending.has(claim.what)) withdrawals.set(claims, pending.set(claim.what, withdraw()));
}

/**
 * Waits until no withdrawal can release a new hold of the claim.
 *
 * @param {Claim} claim
 * @param {string} session
 * @param {AbortSignal | undefined} signal
 */
export async function afterWithdrawal({ what }, session, signal) {
  const pending = withdrawals.get(claimsOf.get(session) ?? {});
  const withdrawal = pending?.get(what);
  if (withdrawal) await unlessAborted(withdrawal, signal);
  if (!pending?.has(what)) return;
  const detail = `a release of ${what} got no answer, and could end a new hold: close this session and open another`;
  throw new PaxosError({ code: "Refused", detail });
}
