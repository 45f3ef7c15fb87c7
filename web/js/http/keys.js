// Reads and writes of keys in "paxoskv/http".

import { Guess } from "../common/guess.js";
import { named } from "../common/names.js";
import { EARLIEST } from "../common/options.js";
import { sleep } from "../common/sleep.js";
import { KEEPALIVE, keepingTurn } from "../common/slow_update.js";
import { MIXED_TTL, mixesTtl, mustReturn, queuesOf, updateInTurn } from "../common/update.js";
import { EXPECTED_VERSION, parseVersion } from "../common/versions.js";
import { unlessAborted } from "../common/waiting.js";
import { GRACE, PATIENCE, backoff, call, callOnce, hasTimeToRetry, needsCheck, returnLane, takeLane } from "./call.js";
import { RETRY } from "./nodes.js";
import { HttpError, about, ignoreAbsent, invalid, query, time } from "./request.js";
import { idOf } from "./session.js";
import { POLL_PAUSE, waitOrPoll } from "./waiting.js";

/**
 * @typedef {import("./call.js").Lane} Lane
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} Options
 */

/** The longest wait for a value in one request, in milliseconds. Proxies commonly give up after 60 s. */
const LONGEST_WAIT = 50_000;

/**
 * The fields of a request that name its key.
 *
 * @param {Nodes} nodes
 * @param {unknown} key
 */
export const targetOf = (nodes, key, isWrite = false) => ({
  path: `/v1/kv/${encodeURIComponent(nodes.codec.key(key, isWrite))}`,
  what: named("key", key),
});

/** @param {unknown} given */
function condition(given) {
  const version = parseVersion(given);
  if (!version) throw invalid(`expected ${EXPECTED_VERSION}`);
  return { generation: version.generation, headers: { "if-match": `"${version.generation}.${version.revision}"` } };
}

/**
 * Returns a function that gives the options for the next step of a call, with what is left of the timeout.
 *
 * @param {Options} options
 * @param {string} detail The message for when nothing is left.
 */
function steps(options, detail) {
  const deadline = performance.now() + (options.timeout ?? Infinity);
  return () => {
    const timeout = deadline - performance.now();
    if (timeout <= 0) throw new HttpError({ code: "Timeout", detail });
    return options.timeout === undefined ? options : { ...options, timeout };
  };
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {Options} options
 */
export async function get(nodes, key, options) {
  const { bucket, local, guess, wait = 0, signal } = options;
  const request = { method: "GET", ...targetOf(nodes, key), parameters: { bucket, local, guess }, signal };
  // With a duration as `wait`, the timeout applies only to the first read.
  const next = steps(wait === Infinity ? options : {}, `${request.what}: it got no value in time`);
  let found = await call(nodes, request, options).catch(ignoreAbsent);
  const end = performance.now() + wait;
  const left = () => Math.max(0, Math.min(end - performance.now(), next().timeout ?? Infinity));
  let [isPolling, failures] = [false, 0];
  while (!found && performance.now() < end) {
    if (isPolling) await sleep(Math.min(POLL_PAUSE, left()), signal);
    const [share, deadline] = [Math.min(left(), LONGEST_WAIT), performance.now() + (next().timeout ?? Infinity)];
    const send = (/** @type {number} */ allowed) => {
      isPolling = allowed === 0;
      const path = request.path + query({ bucket, local, wait: !isPolling && time(allowed) });
      return nodes.send({ ...request, path, limit: Math.min(deadline - performance.now(), PATIENCE) + GRACE });
    };
    try {
      found = nodes.codec.entry(await waitOrPoll("keys", share, signal, send));
    } catch (error) {
      const limit = Math.min(end, deadline);
      const recovers =
        needsCheck(error, options.timeout) && (await nodes.canRecover(error, limit - performance.now(), signal));
      if (recovers) await sleep(RETRY, signal);
      else if (hasTimeToRetry(nodes, error, options.timeout, limit)) await sleep(backoff(failures++, limit), signal);
      else ignoreAbsent(error instanceof HttpError && !signal?.aborted ? about(error, request.what) : error);
    }
  }
  return found;
}

/** @param {Options} options */
const sliding = ({ ttl, changeTtl }) => ({ ttl: time(ttl), change_ttl: changeTtl });

/**
 * @param {Nodes} nodes
 * @param {Options} options
 */
async function leases(nodes, { session, boundTo, boundToBucket }) {
  const isBound = boundTo !== undefined;
  return {
    bound_to: isBound && nodes.codec.key(boundTo, true, "options.boundTo"),
    bound_to_bucket: isBound && (boundToBucket ?? ""),
    session: session !== undefined && idOf(await session),
  };
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {unknown} value
 * @param {Options} options
 * @param {{ set?: boolean }} mode
 */
export async function put(nodes, key, value, options, { set } = {}) {
  const { bucket, erasable, mutable, until = Infinity, expiresIn = Infinity } = options;
  if (set && (mutable === false || erasable === false)) throw invalid("set always writes a mutable, erasable key");
  const request = { method: "PUT", ...targetOf(nodes, key, true), body: nodes.codec.value(value) };
  // A node takes an earlier moment, which only a `Date` can be, for a mistake.
  const deadline = until < Infinity && Math.max(Math.floor(until), EARLIEST);
  const expiry = { ...sliding(options), deadline, until: expiresIn < Infinity && time(expiresIn) };
  const parameters = { bucket, erasable, mutable, set, ...expiry, ...(await leases(nodes, options)) };
  return call(nodes, { ...request, parameters }, options);
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {unknown} version
 * @param {unknown} value
 * @param {Options & { cluster?: string, lane?: Lane, cannotWin?: boolean }} options
 */
export function swap(nodes, key, version, value, options) {
  const [{ headers }, target, body] = [condition(version), targetOf(nodes, key, true), nodes.codec.value(value)];
  // A node without swaps would ignore the header and put the value, but it refuses `mutable`.
  const parameters = { bucket: options.bucket, mutable: true, ...sliding(options) };
  return callOnce(nodes, { method: "PUT", ...target, parameters, headers, body }, options).catch(ignoreAbsent);
}

/** `HttpError` with the constructor of the other entry points. */
class UpdateError extends HttpError {
  /**
   * @param {string} code
   * @param {string} detail
   */
  constructor(code, detail) {
    super({ code, detail });
  }
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {(old: unknown) => unknown} change
 * @param {Options} options
 */
export async function update(nodes, key, change, options) {
  if (typeof change !== "function") throw invalid("update expects a function from the old value to the new one");
  if (mixesTtl(options)) throw invalid(MIXED_TTL);
  const { path, what } = targetOf(nodes, key, true);
  const next = steps(options, `${what}: the update timed out without changing it`);
  /** @type {string | undefined} */
  let cluster;
  /** @type {Lane | undefined} Nodes give turns to lanes, so all attempts use the same. */
  let lane;
  const read = async (guess = false) => {
    const found = await get(nodes, key, { ...next(), guess });
    cluster = nodes.identity.id;
    return found;
  };
  const guess = new Guess(read);
  let tries = 0;
  /** @type {import("../common/update.js").Steps} */
  const writes = {
    what,
    async get(turn) {
      const started = new AbortController();
      turn?.then(() => started.abort());
      while (turn && !started.signal.aborted) {
        const pause = sleep(Math.min(next().timeout ?? Infinity, PATIENCE), started.signal).catch(() => {});
        await unlessAborted(pause, options.signal);
      }
      return tries++ === 0 && options.guess !== false ? guess.from(await read(true)) : read();
    },
    put: (value) => put(nodes, key, value, { ...next(), mutable: true }),
    swap(version, value) {
      lane ??= takeLane();
      const cannotWin = version.revision === KEEPALIVE;
      return guess.swap(value, () => swap(nodes, key, version, value, { ...next(), cluster, lane, cannotWin }));
    },
  };
  try {
    const name = `${path} ${options.bucket ?? ""}`;
    const compute = (/** @type {unknown} */ old) => guess.apply(mustReturn(change, what, UpdateError), old);
    return await updateInTurn(queuesOf(nodes), name, ...keepingTurn(compute, writes), UpdateError);
  } finally {
    // The gap tells seats that the time until the lane's next swap is no computation.
    if (lane) returnLane({ ...lane, swaps: lane.swaps + 1 });
  }
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {Options} options
 */
export async function erase(nodes, key, options) {
  // A node without swaps ignores the header, but checks the generation.
  const { generation, headers } = "ifVersion" in options ? condition(options.ifVersion) : {};
  const parameters = { bucket: options.bucket, generation };
  const request = { method: "DELETE", ...targetOf(nodes, key), parameters, headers };
  return (await (headers ? callOnce : call)(nodes, request, options).catch(ignoreAbsent))?.erased === true;
}

/**
 * @param {Nodes} nodes
 * @param {string} prefix
 * @param {Options} options
 */
export function erasePrefix(nodes, prefix, options) {
  const parameters = { prefix, bucket: options.bucket };
  return call(nodes, { method: "DELETE", path: "/v1/keys", parameters, what: named("prefix", prefix) }, options);
}
