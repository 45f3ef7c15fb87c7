// Locks and elections of "paxoskv/http".

import { RETRY } from "./http_nodes.js";
import {
  PaxosError, checkOptions, either, ignoreAbsent, invalid, isTransient, query, sleep, time,
} from "./http_request.js";
import { Renewals, Session, claimsOf, insist, renew } from "./http_session.js";

/**
 * @typedef {import("./http_nodes.js").Nodes} Nodes
 * @typedef {import("../http.js").LockOptions} LockOptions
 * @typedef {import("../http.js").Holding} Holding
 * @typedef {{ kind: "locks" | "elections", name: string, what: string, path: string, body?: string }} Claim
 */

/** The longest single wait for a claim that the same session may already hold, in milliseconds. */
const DOUBTFUL_WAIT = 10_000;

/**
 * Releases a grant whose response was lost. Resolves to `false` if the client cannot tell whether there is one: the
 * pass does not permit listing, or the grant could belong to another call.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {string} session
 */
async function releaseUnanswered(nodes, claim, session) {
  const { kind, name, path } = claim;
  try {
    /** @type {{ name: string, session: string, token: number }[]} */
    const holders = (await insist(nodes, session, "GET", `/v1/${kind}`, {})).body[kind];
    const token = holders.find((holder) => holder.name === name && holder.session === session)?.token;
    if (token === undefined) return true;
    const claims = claimsOf.get(session);
    if (!claims || [...claims].some((other) => other !== claim && other.path === path)) return false;
    await insist(nodes, session, "DELETE", path + query({ session, token }), {}).catch(ignoreAbsent);
    return true;
  } catch {
    return false;
  }
}

/**
 * Waits for a claim, and moves to another node if the current one fails.
 *
 * An unanswered attempt may have been granted. With a session of its own, that grant expires. With the caller's, it
 * stays and blocks the next attempt, so it is released. It cannot be adopted: the first node may still release it.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {LockOptions} options
 * @returns {Promise<{ token: number, session: string, ttl_ms: number }>}
 */
async function request(nodes, claim, { ttl, session, by, wait = 3_600_000, signal }) {
  const deadline = performance.now() + wait;
  for (let isDoubtful = false; ; ) {
    try {
      const path = claim.path + query({ ttl: time(ttl), session, wait: time(wait), by });
      return await nodes.send({ method: "POST", path, body: claim.body, signal });
    } catch (error) {
      if (signal?.aborted && claimsOf.has(String(session))) releaseUnanswered(nodes, claim, String(session));
      if (signal?.aborted || !(error instanceof PaxosError) || error.code === "LeaseEnded") throw error;
      const { code, status, message, outcomeUnknown } = error;
      isDoubtful ||= outcomeUnknown && session !== undefined;
      const isCleared = isDoubtful && (await releaseUnanswered(nodes, claim, String(session)));
      const mayRetry = code === "Taken" ? isCleared : isTransient(error) && (await nodes.findReady(signal));
      wait = Math.min(deadline - performance.now(), isDoubtful ? DOUBTFUL_WAIT : Infinity);
      if (!mayRetry || wait <= 0) {
        const detail = `${message}; the session may hold ${claim.what}: close it to be sure`;
        throw isDoubtful ? new PaxosError({ code, detail }, status, true) : error;
      }
      await sleep(RETRY);
    }
  }
}

/**
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {LockOptions} options
 * @returns {Promise<{ held: Holding, isOver: () => boolean }>} `isOver`: whether it was released or detached.
 */
async function acquire(nodes, claim, options) {
  const isOwn = options.session === undefined;
  if (!isOwn && options.ttl !== undefined) throw invalid("give either ttl or session, not both");
  let signal = options.session instanceof Session ? options.session.signal : undefined;
  const claims = claimsOf.get(String(options.session))?.add(claim);
  const granted = request(nodes, claim, { ...options, signal: either(options.signal, signal) });
  granted.catch(() => claims?.delete(claim));
  const { token, session, ttl_ms: ttl } = await granted;
  /** @type {Renewals | undefined} */
  let renewals;
  let isOver = false;
  const detach = () => {
    isOver = true;
    renewals?.stop();
    return session;
  };
  const release = async () => {
    claims?.delete(claim);
    // A session of its own acquires only once, so it needs no token, which older nodes would refuse.
    const path = claim.path + query({ session: detach(), token: isOwn ? undefined : token });
    const timeout = isOwn ? Math.min(ttl, 5000) : undefined;
    await insist(nodes, session, "DELETE", path, { ttl, timeout }).catch(ignoreAbsent);
  };
  try {
    if (!signal) {
      // The response may have been delayed for any time, so only a renewal shows how long the claim lasts.
      const first = await renew(nodes, session, { ttl, signal: options.signal });
      renewals = new Renewals(nodes, session, first, `${claim.what} was lost`);
      signal = renewals.expiry.signal;
    }
    signal.throwIfAborted();
  } catch (error) {
    await release().catch(() => {});
    throw error;
  }
  return { held: { fencingToken: token, session, signal, release, detach }, isOver: () => isOver };
}

/**
 * @param {Nodes} nodes
 * @param {string} name
 * @param {LockOptions} options
 * @param {(held: Holding) => unknown} task
 */
export async function lock(nodes, name, options, task) {
  if (typeof task !== "function") throw invalid("lock expects a function to call while the lock is held");
  /** @type {Claim} */
  const claim = { kind: "locks", name, what: `lock ${name}`, path: `/v1/locks/${encodeURIComponent(name)}` };
  const { held, isOver } = await acquire(nodes, claim, options);
  try {
    const result = await task(held);
    if (!isOver()) held.signal.throwIfAborted();
    return result;
  } finally {
    // A failed release matters only if the session is still renewed. Otherwise the lock expires.
    const report = (/** @type {PaxosError} */ { code, message, status }) => {
      if (options.session === undefined || held.signal.aborted) return;
      const detail = `cannot release ${claim.what} after its task, so close the session: ${message}`;
      throw new PaxosError({ code, detail }, status, true);
    };
    if (!isOver()) await held.release().catch(report);
  }
}

/**
 * @param {Nodes} nodes
 * @param {string} name
 * @returns {import("../http.js").Election}
 */
export function election(nodes, name) {
  const claim = { name, what: `the leadership of ${name}`, path: `/v1/elections/${encodeURIComponent(name)}` };
  /** @type {Holding | undefined} */
  let won;
  return {
    async campaign(value, options = {}) {
      checkOptions("campaign", options, ["ttl", "session", "wait", "signal"]);
      won = (await acquire(nodes, { ...claim, kind: "elections", body: JSON.stringify(value) }, options)).held;
      return won;
    },
    leader: ({ signal } = {}) => nodes.send({ method: "GET", path: claim.path, signal }).catch(ignoreAbsent),
    resign: async () => won?.release(),
  };
}
