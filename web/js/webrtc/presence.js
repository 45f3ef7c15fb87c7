// `room.presence` and `room.broadcast`. They work on any `Cluster`, and the demo page also uses presence among tabs.

import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { encode } from "../common/encode.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { readCall } from "../member/call_options.js";
import { Iteration, retryOverloaded } from "../member/calls.js";
import { tabOf } from "../member/cluster.js";
import { Handle } from "../member/handle.js";
import { withQuorum } from "../member/quorum.js";
import { untilLeave } from "../member/streams.js";
import { Members } from "./members.js";
import { BUCKET, Registration } from "./registration.js";

/** @import { Cluster } from "../member/cluster.js" */
/** @import { Tab } from "../member/tab.js" */
/** @import { ListedMember } from "../webrtc.js" */
/** @typedef {{ timeout: number, signal?: AbortSignal }} Limits */
/** @typedef {{ isWanted(member: { value: unknown }): boolean, show(members: Members): ListedMember<any>[] }} View */

/** The errors of a send that concern only its recipient. */
const MISSED = ["LeaseEnded", "Timeout", "Overloaded"];

/** @param {unknown} value Callers may change their value afterwards. */
const copyOf = (value) => decode(encode(value));

/** @type {View} */
const LISTED = { isWanted: ({ value }) => value !== undefined, show: (members) => members.list() };

/** @type {View} Includes the members without a value, and all that share a `memberId`. */
const RECIPIENTS = { isWanted: () => true, show: (members) => members.all() };

export class Presence extends Handle {
  #tab;
  #registration;

  /** @param {Cluster} cluster */
  constructor(cluster, registration = new Registration(cluster, tabOf(cluster).leaving)) {
    super();
    this.#tab = tabOf(cluster);
    this.#registration = registration;
  }

  /** @type {(value: unknown, options?: unknown) => Promise<void>} */
  async set(value, options) {
    const [copy, limits] = [copyOf(value), readCall(this.#tab, "presence.set", options, "timeout signal")];
    await within(this.#tab, limits, (signal) => unlessAborted(this.#registration.set(copy), signal));
  }

  /** @param {unknown} [options] */
  async list(options) {
    return current(this.#tab, LISTED, readCall(this.#tab, "presence.list", options, "timeout signal"));
  }

  /** @param {unknown} [options] */
  watch(options) {
    const [tab, checked] = [this.#tab, readCall(this.#tab, "presence.watch", options, "onQuorum signal")];
    return withQuorum(tab, untilLeave(tab, lists(tab, LISTED, checked.signal)), checked);
  }
}

/** @type {(cluster: Cluster, value: unknown, options: unknown) => Promise<number>} */
export async function broadcast(cluster, value, options) {
  const [copy, { timeout, signal }] = [copyOf(value), readCall(tabOf(cluster), "broadcast", options, "timeout signal")];
  const end = performance.now() + timeout;
  const others = (await current(tabOf(cluster), RECIPIENTS, { timeout, signal })).filter(({ isSelf }) => !isSelf);
  const limits = { timeout: Math.max(end - performance.now(), 0), signal };
  /** @param {ListedMember<any>} member */
  const reaches = ({ id }) =>
    cluster.send(id, copy, limits).then(
      () => true,
      (error) => (MISSED.includes(error?.code) && !signal?.aborted ? false : Promise.reject(error)),
    );
  return (await Promise.all(others.map(reaches))).filter(Boolean).length;
}

/** @type {<T>(tab: Tab, limits: Limits, work: (signal: AbortSignal) => Promise<T>) => Promise<T>} */
function within(tab, { timeout, signal }, work) {
  signal?.throwIfAborted();
  const run = (/** @type {AbortSignal} */ late) => work(anySignal(signal, late));
  return clock.within(timeout, () => tab.timedOut(), run).catch(tab.fail);
}

/** @type {(tab: Tab, view: View, limits: Limits) => Promise<ListedMember<any>[]>} */
function current(tab, view, limits) {
  const first = async (/** @type {AbortSignal} */ signal) => {
    for await (const members of lists(tab, view, signal)) return members;
  };
  return retryOverloaded(tab, limits, (timeout) => within(tab, { ...limits, timeout }, first));
}

/**
 * The list of the wanted members, now and after each change.
 *
 * @type {(tab: Tab, view: View, signal?: AbortSignal) => Iteration}
 */
function lists(tab, { isWanted, show }, signal) {
  // A resumed watch is up to date, and marks the end of its first listing with `false`.
  const states = tab.iterate((core) => core.watchPrefix(BUCKET, "", true), signal, tab.unlessCleared);
  const members = new Members(tab.id, isWanted);
  let isListed = false;
  const take = async () => {
    for (;;) {
      const { done, value: state } = await states.next();
      if (done) return undefined;
      if (typeof state === "boolean") isListed = !state;
      const hasChanged = typeof state === "boolean" || members.apply(state);
      if (hasChanged && isListed) return show(members);
    }
  };
  return new Iteration(take, undefined, () => void states.return(undefined));
}
