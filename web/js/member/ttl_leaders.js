// Requests to a leader with a TTL, whose session belongs to no node and so has no mailbox.
//
// While it serves, such a leader also wins a private election that is named after its fencing token, without a TTL.
// Callers use that one if the election is marked as served. Without the mark they get the node's refusal at once.

import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { hasTtl } from "./tenure.js";

/** @import { Cluster, Found, Held, Message } from "../types/cluster.js" */
/** @typedef {{ timeout: number, signal?: AbortSignal | undefined }} Limits */
/** @typedef {(name: string, limits: Limits) => Promise<Found>} Ask Sends a request to the leader of an election. */

const BUCKET = "paxoskv.serve";

/** @type {(name: string, token: number) => string} */
const mailboxOf = (name, token) => `${BUCKET}/${token}/${name}`;

/** @type {(cluster: Cluster, name: string, signal?: AbortSignal) => Promise<unknown>} */
export const markServed = (cluster, name, signal) =>
  cluster.put(name, true, { bucket: BUCKET, timeout: Infinity, signal });

/**
 * A signal that is also aborted when the leadership with this token is over, and a function that stops watching.
 *
 * @type {(cluster: Cluster, name: string, token: number, signal?: AbortSignal) => [AbortSignal, () => void]}
 */
function whileLeading(cluster, name, token, signal) {
  const over = new AbortController();
  const watch = async () => {
    const states = cluster.election(name).observe({ signal: over.signal, onQuorum: ignore });
    for await (const { generation } of states) if (generation > token) return;
  };
  watch().catch(ignore).then(() => over.abort());
  return [anySignal(signal, over.signal), () => over.abort()];
}

/** @type {(cluster: Cluster, name: string, held: Held, signal: AbortSignal) => AsyncIterable<Message>} */
export async function* requestsOf(cluster, name, held, signal) {
  if (!hasTtl(held.session)) return yield* held.messages({ signal });
  await markServed(cluster, name, signal);
  // The mailbox has an ordinary session, which the leadership can outlast.
  for (;;) {
    const mailbox = await cluster.election(mailboxOf(name, held.fencingToken)).campaign(null, { signal });
    try {
      yield* mailbox.messages({ signal });
    } finally {
      mailbox.release().catch(ignore);
    }
  }
}

/**
 * Asks the leader, with or without a TTL.
 *
 * @type {(cluster: Cluster, name: string, ask: Ask, limits: Limits, timedOut: () => Error) => Promise<Found>}
 */
export async function askLeader(cluster, name, ask, { timeout, signal }, timedOut) {
  const end = performance.now() + timeout;
  const limits = () => ({ timeout: Math.max(end - performance.now(), 0), signal });
  /** @type {number | undefined} */
  let token;
  for (let next = { timeout, signal }; ; next = limits()) {
    try {
      return await ask(name, next);
    } catch (error) {
      // Any other refusal may come from a leader that has received the request.
      const isForTtl = Object(error).code === "Refused" && /TTL session/.test(Object(error).message);
      if (!isForTtl || !(await cluster.get(name, { bucket: BUCKET, ...limits() }))) throw error;
    }
    // Only a leader that was there before and after the refusal is known to have a TTL.
    const before = token;
    token = (await cluster.election(name).leader(limits()))?.generation;
    if (before === undefined || before !== token) continue;
    /** @param {AbortSignal} late */
    const send = (late) => askMailbox(cluster, name, before, ask, anySignal(signal, late), timedOut);
    const answer = await clock.within(limits().timeout, timedOut, send);
    if (answer) return answer;
  }
}

/**
 * Resolves to `undefined` if the leadership ends before the request is sent.
 *
 * @param {Cluster} cluster
 * @param {string} name
 * @param {number} token
 * @param {Ask} ask
 * @param {AbortSignal} cancelled
 * @param {() => Error} timedOut
 */
async function askMailbox(cluster, name, token, ask, cancelled, timedOut) {
  const [signal, stop] = whileLeading(cluster, name, token, cancelled);
  let isSent = false;
  try {
    const states = cluster.election(mailboxOf(name, token)).observe({ signal, onQuorum: ignore });
    for await (const { vacant } of states) if (!vacant) break;
    isSent = true;
    return { ...(await ask(mailboxOf(name, token), { timeout: Infinity, signal })), generation: token };
  } catch (error) {
    if (cancelled.aborted || error !== signal.reason) throw error;
    if (isSent) throw timedOut();
    return undefined;
  } finally {
    stop();
  }
}
