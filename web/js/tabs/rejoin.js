// The methods that a full build adds to the handle of `rejoin`.

import { encode } from "../common/encode.js";
import { ignore } from "../common/errors.js";
import { ON_LISTED } from "../common/listed.js";
import { Iteration } from "../member/calls.js";
import { always, forward, handleOf, versionOf } from "./rejoin_handle.js";

/** @import { Member, Membership } from "./membership.js" */
/** @import { Cluster, KeyState } from "../types/cluster.js" */
/** @typedef {Map<string, { state: KeyState, version: string, dataId: unknown }>} Reported By the key's CBOR. */

/** Calls that have no effect, or the same one when they are repeated. */
const REPEATABLE =
  "expiry owner whereis query status releases monitor barrier register openSession resumeSession renewSession";
const OTHERS = "erasePrefix createBucket dropBucket endSession replace resize";

/** @param {Membership} membership */
export function fullHandleOf(membership) {
  const handle = handleOf(membership);
  for (const name of REPEATABLE.split(" ")) Reflect.set(handle, name, forward(membership, name, always));
  for (const name of OTHERS.split(" ")) Reflect.set(handle, name, forward(membership, name));
  Object.defineProperty(handle, "seat", { get: () => membership.member.cluster.seat });
  return Object.assign(handle, {
    /** @type {Cluster["statuses"]} */
    statuses: (options) => membership.stream(options, ({ cluster }) => cluster.statuses(options)),
    /** @type {Cluster["keys"]} */
    keys: (prefix, options) => listing(membership, options, (cluster) => cluster.keys(prefix, options)),
    /** @type {Cluster["locks"]} */
    locks: (options) => listing(membership, options, (cluster) => cluster.locks(options)),
    /** @type {(...given: Parameters<Cluster["watchPrefix"]>) => unknown} */
    watchPrefix: (prefix, options) => watchPrefix(membership, prefix, options),
  });
}

/**
 * A listing waits for the next member, but cannot continue there once it has returned a key.
 *
 * @template {import("../types/cluster.js").Iteration<any>} T
 * @param {Membership} membership
 * @param {{ signal?: AbortSignal | undefined } | undefined} options
 * @param {(cluster: Cluster) => T} list
 */
function listing(membership, options, list) {
  /** @type {AbortSignal | undefined} That of the member that lists. */
  let left;
  let hasBegun = false;
  /** @param {Member} member */
  const open = ({ cluster, leaving }) => {
    if (hasBegun) throw left?.reason;
    left = leaving;
    return list(cluster);
  };
  return membership.stream(options, open, () => (hasBegun = true));
}

/** @type {(membership: Membership, ...given: Parameters<Cluster["watchPrefix"]>) => unknown} */
function watchPrefix(membership, prefix, options) {
  if (options?.onReset) {
    /** @type {(member: Member) => ReturnType<Cluster["watchPrefix"]>} */
    const open = ({ cluster }) =>
      Object.assign(cluster.watchPrefix(prefix, options), { [ON_LISTED]: () => states[ON_LISTED]() });
    const states = Object.assign(membership.stream(options, open), { [ON_LISTED]: ignore });
    return states;
  }
  /** @type {Reported} The keys that have a value. */
  const reported = new Map();
  /** @type {(state: KeyState, member: Member) => boolean} */
  const isNews = (state, member) => {
    const [key, version] = [String(encode(state.key)), versionOf(state, member)];
    if (reported.get(key)?.version === version) return false;
    if (state.vacant) reported.delete(key);
    else reported.set(key, { state: { ...state, value: undefined }, version, dataId: member.dataId });
    return true;
  };
  /** @param {Member} member */
  const open = (member) =>
    reported.size > 0 ? resume(member, reported, prefix, options) : member.cluster.watchPrefix(prefix, options);
  return membership.stream(options, open, isNews);
}

/**
 * A new member's watch, which also reports as vacant the keys that have vanished meanwhile.
 *
 * @type {(member: Member, reported: Reported, ...given: Parameters<Cluster["watchPrefix"]>) => Iteration}
 */
function resume({ cluster, dataId }, reported, prefix, options) {
  const missing = new Map(reported);
  let [isListed, wake] = [false, ignore];
  const states = cluster.watchPrefix(prefix, { ...options, onReset: ignore });
  Object.assign(states, { [ON_LISTED]: () => ((isListed = true), wake()) });
  /** @type {ReturnType<typeof states.next> | undefined} */
  let next;
  const take = async () => {
    for (;;) {
      for (const [id, { state, dataId: before }] of isListed ? missing : []) {
        missing.delete(id);
        return { key: state.key, vacant: true, generation: before === dataId ? state.generation + 1 : 0 };
      }
      next ??= states.next();
      /** @type {Promise<void>} */
      const listed = new Promise((resolve) => (wake = resolve));
      const item = await Promise.race([next, listed]);
      if (!item) continue;
      next = undefined;
      if (item.value) missing.delete(String(encode(item.value.key)));
      return item.value;
    }
  };
  return new Iteration(take, undefined, () => void states.return());
}
