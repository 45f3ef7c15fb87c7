// The time limit and the retries of one call of "paxoskv/http".

import { sleep } from "../common/sleep.js";
import { hidesRefusals } from "./contact.js";
import { CLUSTER_ID } from "./identity.js";
import { RETRY } from "./nodes.js";
import { HttpError, about, isTransient, query, time } from "./request.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} Options
 * @typedef {import("./request.js").Request & { parameters?: Record<string, unknown> }} Request
 */

/** How long after a timeout the node's own error may arrive, which says more than the client's. In milliseconds. */
export const GRACE = 1000;

/** The limit for a call without a timeout, in milliseconds. A node that works answers much sooner. */
export const PATIENCE = 60_000;

/** The longest that one request waits, in milliseconds. Node's `fetch` gives up after 300 s. */
export const LONGEST = 240_000;

/** A node's default timeout, in milliseconds. */
export const ATTEMPT = 10_000;

/** @typedef {{ name: string, swaps: number }} Lane */

/**
 * The idle lanes of swap IDs. The cluster keeps a record of each lane for a while, so all clients share them.
 *
 * @type {Lane[]}
 */
const lanes = [];

function newLane() {
  // Node 18 has no global `crypto`.
  const bytes = new Uint8Array(10).map(() => Math.random() * 256);
  globalThis.crypto?.getRandomValues(bytes);
  return { name: Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(""), swaps: 0 };
}

export const takeLane = () => lanes.pop() ?? newLane();

/** @param {Lane} lane */
export const returnLane = (lane) => lanes.push(lane);

/**
 * Whether a call's `timeout` allows another attempt after this error. The caller must know that one is safe.
 *
 * @type {(nodes: Nodes, error: unknown, timeout: number | undefined, deadline: number) => boolean}
 */
export const hasTimeToRetry = (nodes, error, timeout, deadline) =>
  timeout !== undefined && isTransient(error) && !nodes.hasLeft && performance.now() + RETRY < deadline;

/**
 * Whether to look for a ready node after this error. While nodes are down, that would overrun the call's `timeout`.
 *
 * @param {unknown} error
 * @param {number | undefined} timeout
 * @returns {error is HttpError}
 */
export const needsCheck = (error, timeout) =>
  isTransient(error) && (timeout === undefined || error.code !== "Closed" || error.outcomeUnknown);

/** @type {(failures: number, deadline: number) => number} The pause before a retry, in milliseconds. */
export const backoff = (failures, deadline) =>
  Math.max(RETRY, Math.min(RETRY * 2 ** failures, 1000, deadline - performance.now() - RETRY));

/**
 * Sends a request, and repeats it within a given `timeout` where that is safe. A swap whose outcome is unknown is
 * repeated even without one.
 *
 * @param {Nodes} nodes
 * @param {Request} request
 * @param {Options} options
 */
export async function call(nodes, { parameters, ...request }, { timeout, signal }) {
  const deadline = performance.now() + (timeout ?? PATIENCE);
  const left = () => Math.max(0, deadline - performance.now());
  const isRepeatable = request.method === "GET" || request.identify !== undefined;
  if (!isRepeatable && timeout !== undefined && hidesRefusals()) {
    request.probe = request.path + query({ bucket: parameters?.bucket, local: true });
  }
  const longest = isRepeatable ? ATTEMPT : LONGEST;
  for (let [pause, isDoubtful] = [RETRY, false]; ; pause = Math.min(2 * pause, 1000)) {
    const share = Math.min(left(), timeout === undefined ? ATTEMPT : longest);
    const path = request.path + query({ ...parameters, timeout: parameters && timeout !== undefined && time(share) });
    try {
      // A swap leaves time for a repeat, in case its response never comes.
      const limit = Math.min(left(), request.identify ? 2 * ATTEMPT : Math.max(share, PATIENCE)) + GRACE;
      return nodes.codec.entry(await nodes.send({ ...request, path, signal, limit }));
    } catch (error) {
      if (signal?.aborted || !(error instanceof HttpError)) throw error;
      isDoubtful ||= error.outcomeUnknown;
      const mayRepeat = isDoubtful ? isRepeatable : timeout !== undefined;
      const isFinal = !isTransient(error) || error.code === "LeaseEnded" || nodes.hasLeft;
      if (isFinal || !mayRepeat || left() <= pause) {
        // These two are results of the swap. Any other error says nothing about an earlier attempt.
        const outcomeUnknown = isDoubtful && !["Absent", "WriteOnce"].includes(error.code);
        throw Object.assign(about(error, request.what), { outcomeUnknown });
      }
    }
    await sleep(pause, signal);
  }
}

/**
 * Like `call`, for a conditional write. Its ID lets any node report the true result to a repeat. All attempts
 * must reach one cluster, because a restored one has no record of the ID.
 *
 * @param {Nodes} nodes
 * @param {Request} request
 * @param {Options & { cluster?: string, lane?: Lane, cannotWin?: boolean }} options
 */
export async function callOnce(nodes, request, options) {
  const lane = options.lane ?? takeLane();
  const id = `${lane.name}.${++lane.swaps}`;
  let [attempts, cluster] = [0, options.cluster];
  const identify = () => {
    cluster ??= nodes.identity.id;
    const isFirst = attempts++ === 0 || options.cannotWin;
    return { "paxoskv-swap-id": isFirst ? id : `${id};retry`, ...(cluster && { [CLUSTER_ID]: cluster }) };
  };
  try {
    return await call(nodes, { ...request, identify }, options);
  } finally {
    if (!options.lane) returnLane(lane);
  }
}
