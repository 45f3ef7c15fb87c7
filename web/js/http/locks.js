// Locks and elections of "paxoskv/http".

import { DISPOSE } from "../common/dispose.js";
import { warnOfOptions } from "../common/ignored.js";
import { named } from "../common/names.js";
import { sleep } from "../common/sleep.js";
import { ATTEMPT, GRACE, LONGEST, PATIENCE, backoff, call, hasTimeToRetry, needsCheck } from "./call.js";
import { Outage, inClaimSession } from "./claim_session.js";
import { LONGEST_KEPT_ALIVE, sendKeptAlive } from "./keep_alive.js";
import { RETRY } from "./nodes.js";
import { age } from "./opener.js";
import { lacking, readOptions, readText } from "./options.js";
import { HttpError, about, either, ignoreAbsent, invalid, query, time } from "./request.js";
import { Renewals, Session, claimsOf, idOf, insist, renew } from "./session.js";
import { POLL_PAUSE, Place, waitOrPoll } from "./waiting.js";
import { afterWithdrawal, finish } from "./withdrawals.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} LockOptions
 * @typedef {import("../http.js").Holding} Holding
 * @typedef {import("./claim_session.js").Grant} Grant
 * @typedef {ReturnType<typeof claimOf> & { body?: string, isUnanswered?: boolean }} Claim
 */

/**
 * `isOver` is whether it was released or detached. Unlike `held.signal`, `expiry` is not aborted by a drain.
 *
 * @typedef {import("../common/drain.js").Grant & { held: Holding, isOver(): boolean, expiry: AbortSignal }} Acquired
 */

/** In milliseconds: the default wait, and the shortest for which a node queues a request. */
const WAIT = 3_600_000;
const QUEUES = 1000;

/** The first wait for a claim that the same session may already hold, in milliseconds. */
const DOUBTFUL_WAIT = 10_000;

/** The longest that a waiting call gives one node to open its session, in milliseconds. */
const OPENING = 30_000;

/** The ID of a session that the cluster holds. No other can acquire a lock over HTTP. */
const TTL_SESSION = /^[\da-f]{32}\.0\.\d+$/i;

/**
 * @param {"locks" | "elections"} kind
 * @param {unknown} given
 */
function claimOf(kind, given) {
  const name = readText(given, "name");
  // A URL cannot have these as a segment of its path.
  const parameters = ["", ".", ".."].includes(name) ? { name } : {};
  const path = `/v1/${kind}/${"name" in parameters ? "-" : encodeURIComponent(name)}`;
  return { kind, name, path, parameters, what: named(kind === "locks" ? "lock" : "leadership of", name) };
}

/**
 * Releases a grant whose response was lost. Resolves to `false` if the client cannot tell whether there is one: the
 * pass does not permit listing, or the grant could belong to another call.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {string} session
 */
async function releaseUnanswered(nodes, claim, session) {
  const { kind, name, path, parameters } = claim;
  try {
    /** @type {{ name: string, session: string, token: number }[]} */
    const holders = (await insist(nodes, session, "GET", `/v1/${kind}?consistent=true`, {})).body[kind];
    const token = holders.find((holder) => holder.name === name && holder.session === session)?.token;
    if (token === undefined) return true;
    const claims = claimsOf.get(session);
    if (!claims || [...claims].some((other) => other !== claim && other.path === path)) return false;
    await insist(nodes, session, "DELETE", path + query({ ...parameters, session, token }), {}).catch(ignoreAbsent);
    return true;
  } catch {
    return false;
  }
}

/** @type {(nodes: Nodes, claim: Claim, signal?: AbortSignal) => Promise<number | undefined>} */
async function tokenOfHolder(nodes, { kind, name }, signal) {
  const path = `/v1/${kind}${query({ prefix: name })}`;
  /** @type {{ name: string, token: number }[]} */
  const holders = (await nodes.send({ method: "GET", path, signal, limit: PATIENCE }))[kind];
  return holders.find((holder) => holder.name === name)?.token;
}

/**
 * Makes one attempt, which may wait at the node for `allowed` milliseconds.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {LockOptions & { isRenewed: boolean }} options `isRenewed`: whether this client renews `session`.
 * @param {number} deadline
 * @param {number} allowed
 * @returns {Promise<Grant>}
 */
function attempt(nodes, claim, options, deadline, allowed) {
  const { ttl, session, by, mode, limit: holders, steal, timeout, signal, isRenewed } = options;
  const kind = { shared: mode === "shared", limit: holders, steal };
  const parameters = { ...claim.parameters, ttl: time(ttl), session, by, ...kind };
  const started = performance.now();
  /** @type {(more?: Record<string, string>, longest?: number) => Promise<Grant>} */
  const send = (more, longest = allowed) => {
    const wait = longest && Math.max(QUEUES, Math.min(longest, allowed - Math.floor(performance.now() - started)));
    const path = claim.path + query({ ...parameters, ...more, wait: time(wait) });
    const limit = Math.min(deadline - performance.now(), wait + PATIENCE) + GRACE;
    const post = { method: "POST", path, body: claim.body, signal, limit };
    if (wait > LONGEST) return sendKeptAlive(nodes, post).then((granted) => granted ?? send(more, LONGEST));
    const long = Math.min(deadline - performance.now(), LONGEST);
    if (wait > 0 || timeout === undefined || long <= ATTEMPT) return nodes.send(post);
    // A request that does not queue would get only the node's default time.
    return nodes.send({ ...post, path: `${path}&timeout=${time(long)}`, limit: long + GRACE });
  };
  if (session !== undefined) return send(isRenewed && allowed > 0 ? { renew: "false" } : {});
  const opening = allowed > 0 ? Math.min(allowed, OPENING) : timeout === undefined ? ATTEMPT : LONGEST;
  const limit = Math.max(0, Math.min(opening, deadline - started));
  return inClaimSession(nodes, { ttl, timeout: limit, queues: allowed > 0, signal }, send);
}

/**
 * Waits for a claim, and moves to another node if the current one fails.
 *
 * An unanswered attempt may have been granted. With a session of its own, that grant expires. With the caller's, it
 * stays and blocks the next attempt, so it is released. It cannot be adopted: the first node may still release it.
 *
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {Place} place
 * @param {LockOptions & { isRenewed: boolean }} options
 * @returns {Promise<Grant>}
 */
async function request(nodes, claim, place, options) {
  const { session, ifAvailable, wait, timeout, signal } = options;
  const started = performance.now();
  const deadline = started + (timeout ?? Infinity);
  const end = started + (ifAvailable ? 0 : (wait ?? (timeout === undefined ? WAIT : Infinity)));
  const left = (now = performance.now()) => Math.min(end, deadline) - now;
  let [pause, failures, mayHaveActed] = [RETRY, 0, false];
  /** @type {(allowed: number) => Promise<Grant>} */
  const send = (allowed) => {
    pause = allowed === 0 && left() >= QUEUES ? POLL_PAUSE : RETRY;
    return attempt(nodes, claim, options, deadline, allowed);
  };
  await afterWithdrawal(claim, String(session), timeout ?? left() + PATIENCE, signal);
  for (let [isDoubtful, longest, now] = [false, Infinity, started]; ; now = performance.now()) {
    try {
      const share = Math.round(Math.min(left(now), longest, LONGEST_KEPT_ALIVE));
      return await waitOrPoll(claim.kind, share < QUEUES ? 0 : share, signal, send, place);
    } catch (error) {
      claim.isUnanswered ||= signal?.aborted || !(error instanceof HttpError) || error.outcomeUnknown;
      if (signal?.aborted || !(error instanceof HttpError) || error.code === "LeaseEnded") throw error;
      const { code, status, message, outcomeUnknown } = error;
      isDoubtful ||= outcomeUnknown && session !== undefined;
      // Each wait starts at the back of the queue, so they must grow to reach its front.
      if (isDoubtful) longest = outcomeUnknown ? DOUBTFUL_WAIT : Math.max(longest, 2 * (performance.now() - now));
      const isClear = !isDoubtful || (await releaseUnanswered(nodes, claim, String(session)));
      const recovers = () => needsCheck(error, timeout) && nodes.canRecover(error, left(), signal);
      // A wait that a node has held outlasts an outage of any length.
      const hasWaited = status === 504 || performance.now() - now >= OPENING;
      const outlasts = () => code === "NoQuorum" && hasWaited && !nodes.hasLeft && left() >= QUEUES;
      const canContinue = left() > 0 && (code === "Taken" ? isClear : (await recovers()) || outlasts());
      mayHaveActed ||= (error instanceof Outage ? error.mayHaveActed : outcomeUnknown) && !canContinue;
      if (!canContinue && !((left() > 0 || !outcomeUnknown) && hasTimeToRetry(nodes, error, timeout, deadline))) {
        const detail = isDoubtful ? `${message}; the session may hold ${claim.what}: close it to be sure` : message;
        const isLate = code === "Taken" && deadline < end;
        const failure = new HttpError({ code: isLate ? "Timeout" : code, detail }, status, isDoubtful || mayHaveActed);
        throw about(failure, claim.what);
      }
      await sleep(canContinue ? pause : backoff(failures++, deadline), signal);
    }
  }
}

/** @type {typeof take} */
const acquire = (nodes, claim, options) =>
  nodes.drain.acquire(claim.what, options.signal, (signal) => take(nodes, claim, { ...options, signal }));

/**
 * @param {Nodes} nodes
 * @param {Claim} claim
 * @param {LockOptions} options
 * @returns {Promise<Acquired>}
 */
async function take(nodes, claim, options) {
  if (options.session !== undefined && options.ttl !== undefined) throw invalid("give either ttl or session, not both");
  const through = await options.session;
  if (options.session !== undefined && !TTL_SESSION.test(idOf(through))) {
    throw invalid("options.session: expected a session with a TTL, such as openSession returns");
  }
  let signal = through instanceof Session ? through.signal : undefined;
  const id = options.session === undefined ? undefined : idOf(through);
  claimsOf.get(String(id))?.add(claim);
  const place = new Place(() => tokenOfHolder(nodes, claim, options.signal));
  const limits = { session: id, signal: either(options.signal, signal), isRenewed: signal !== undefined };
  const granted = request(nodes, claim, place, { ...options, ...limits });
  granted.catch(() => finish(nodes, claim, String(id)));
  const { token, session, ttl_ms: ttl, sent } = await granted.finally(() => place.leave());
  const isOwn = id === undefined;
  /** @type {Renewals | undefined} */
  let renewals;
  const over = new AbortController();
  // Keys may be attached to a session that the task has seen, and must be vacant once the release has returned.
  let isSeen = false;
  const detach = () => {
    over.abort();
    renewals?.stop();
    return session;
  };
  /** @type {Promise<unknown> | undefined} */
  let released;
  /** @param {unknown} [unused] */
  const release = async (unused) => {
    warnOfOptions("release", unused);
    finish(nodes, claim, String(id));
    const claimed = sent && !isSeen ? { request: "own" } : { token };
    const path = claim.path + query({ ...claim.parameters, session: detach(), ...claimed });
    const timeout = isOwn ? Math.min(ttl, 5000) : undefined;
    await (released = insist(nodes, session, "DELETE", path, { ttl, timeout }).catch(ignoreAbsent));
  };
  try {
    if (!signal) {
      // The response may have been delayed for any time, so the claim lasts from when a renewal was sent.
      const isFresh = sent !== undefined && age(sent) < ttl / 3;
      const first = isFresh ? { ttl, sent } : await renew(nodes, session, { ttl, signal: options.signal });
      renewals = new Renewals(nodes, session, first, `${claim.what} was lost`);
      signal = renewals.expiry.signal;
    }
    signal.throwIfAborted();
    if (isOwn && options.ttl === undefined) {
      nodes.onLeave(() => insist(nodes, session, "DELETE", `/v1/sessions/${session}`, {}), either(over.signal, signal));
    }
  } catch (error) {
    await release().catch(() => {});
    throw error;
  }
  const isOver = () => over.signal.aborted;
  const dispose = async () => (isOver() ? undefined : release());
  /** @type {any} */
  const held = { fencingToken: token, session, signal, release, detach, [DISPOSE]: dispose };
  Object.defineProperty(held, "session", { get: () => ((isSeen = true), session), enumerable: true });
  const ended = either(over.signal, signal);
  const settle = () => (ended.aborted ? released : release());
  const grant = { isOver, expiry: signal, ended, lost: ended, release: settle };
  return { ...grant, held: lacking(held, { iterations: ["messages"] }) };
}

/**
 * @param {Nodes} nodes
 * @param {string} name
 * @param {LockOptions} options
 * @param {(held: Holding | null) => unknown} task
 */
export async function lock(nodes, name, options, task) {
  if (typeof task !== "function") throw invalid("lock expects a function to call while the lock is held");
  const { limit = 1, ifAvailable } = options;
  const mode = limit > 1 ? "shared" : (options.mode ?? "exclusive");
  const claim = claimOf("locks", name);
  const acquired = await acquire(nodes, claim, options).catch((error) => {
    // After an unanswered attempt, the lock may be taken by this very call.
    const isOwn = error?.outcomeUnknown && options.session === undefined;
    if (!ifAvailable || error?.code !== "Taken" || isOwn) throw error;
  });
  if (!acquired) return task(null);
  const { held, isOver, expiry } = acquired;
  try {
    const result = await nodes.drain.call(held, () => task(Object.assign(held, { name, mode })));
    if (!isOver()) expiry.throwIfAborted();
    return result;
  } finally {
    // A failed release matters only if the session is still renewed. Otherwise the lock expires.
    const report = (/** @type {HttpError} */ { code, message, status }) => {
      if (options.session === undefined || expiry.aborted) return;
      const detail = `cannot release ${claim.what} after its task, so close the session: ${message}`;
      throw new HttpError({ code, detail }, status, true);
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
  const claim = claimOf("elections", name);
  /** @type {Holding | undefined} */
  let won;
  /** @type {import("../http.js").Election} */
  const methods = {
    async campaign(value, options) {
      const body = nodes.codec.value(value);
      won = (await acquire(nodes, { ...claim, body }, readOptions("campaign", options))).held;
      return won;
    },
    async leader(options) {
      const [{ path, parameters, what }, limits] = [claim, readOptions("leader", options, nodes.defaultTimeout)];
      return call(nodes, { method: "GET", path, parameters, what }, limits).catch(ignoreAbsent);
    },
    /** @param {unknown} [options] */
    async resign(options) {
      warnOfOptions("resign", options);
      await won?.release();
    },
  };
  return lacking(methods, { calls: ["call"], iterations: ["observe"] });
}
