// The handle that `join` returns with `rejoin`. It has the methods that lite has too, and `rejoin.js` adds the others.

import { DISPOSE } from "../common/dispose.js";
import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";

/** @import { Cluster, Election, State } from "../types/cluster.js" */
/** @import { Presence } from "../types/presence.js" */
/** @import { Member, Membership } from "./membership.js" */

export const always = () => true;

/**
 * Forwards a method whose options are its last parameter. The member checks all arguments.
 *
 * @param {Membership} membership
 * @param {string} name
 * @param {() => boolean} [mayRepeat]
 * @param {(cluster: Cluster) => any} ownerIn
 */
export function forward(membership, name, mayRepeat, ownerIn = (cluster) => cluster) {
  const at = ownerIn(membership.member.cluster)[name].length - 1;
  return (/** @type {unknown[]} */ ...given) => {
    const before = Array.from({ length: at }, (_, index) => given[index]);
    /** @type {(cluster: Cluster, options: unknown) => Promise<any>} */
    const run = (cluster, options) => ownerIn(cluster)[name](...before, options);
    return membership.call(name, given[at], run, mayRepeat);
  };
}

/** @type {(state: State, member: Member) => string} Generations start again when the data is cleared. */
export const versionOf = (state, { dataId }) => [dataId, state.generation, state.revision, state.vacant].join();

/** A filter that drops the first state of a new member, if it is the one that was reported last. */
export function unlessSame() {
  let last = "";
  return (/** @type {State} */ state, /** @type {Member} */ member) => last !== (last = versionOf(state, member));
}

/** @param {Membership} membership */
export function handleOf(membership) {
  const first = membership.member;
  const writes = ["put", "set", "swap", "update", "erase", "send", "call", "broadcast"];
  return {
    ...Object.fromEntries(Object.getOwnPropertyNames(first.cluster).map((name) => [name, Object(first.cluster)[name]])),
    ...Object.fromEntries(writes.map((name) => [name, forward(membership, name)])),
    [Symbol.toStringTag]: "Cluster",
    name: first.cluster.name,
    closed: membership.closed,
    get session() {
      return membership.call("session", {}, (cluster) => cluster.session, always);
    },
    presence: presenceOf(membership),
    get: forward(membership, "get", always),
    /** @type {Cluster["watch"]} */
    watch(key, options) {
      const { dataId } = membership.member;
      /** @param {Member} member */
      const open = (member) => {
        return member.cluster.watch(key, member.dataId === dataId ? options : { ...options, from: undefined });
      };
      return Object(membership.stream(options, open, unlessSame()));
    },
    /** @type {(name: string, options: any, task: any) => Promise<unknown>} */
    lock(name, options, task) {
      if (task === undefined) [options, task] = [undefined, options];
      let hasRun = false;
      const run = typeof task === "function" ? (/** @type {unknown} */ held) => ((hasRun = true), task(held)) : task;
      return membership.call("lock", options, (cluster, left) => cluster.lock(name, left, run), () => !hasRun);
    },
    /** @type {(name: string, options?: unknown) => Election} */
    election: (name, options) => electionOf(membership, name, options),
    /** @type {(options?: Parameters<Cluster["messages"]>[0]) => unknown} */
    messages(options) {
      let isFirst = true;
      return membership.stream(options, ({ cluster }) => {
        const messages = cluster.messages(options);
        if (options?.endWithSession && !isFirst) messages.return();
        isFirst = false;
        return messages;
      });
    },
    leave: (/** @type {unknown} */ options) => membership.leave(options),
    [DISPOSE]: () => membership.leave(undefined),
  };
}

/** @type {(membership: Membership) => Presence} */
function presenceOf(membership) {
  /** @type {(() => Promise<void>) | undefined} */
  let restore;
  const set = forward(membership, "set", always, (cluster) => cluster.presence);
  membership.follow(() => restore?.().catch(ignore), membership.over);
  return {
    async set(value, options) {
      // A later call must not be overwritten by the value from before.
      const before = restore;
      const own = (restore = () => membership.member.cluster.presence.set(value, { timeout: Infinity }));
      await set(value, options).catch((error) => {
        if (restore === own && ["InvalidArgument", "TooLarge"].includes(error?.code)) restore = before;
        throw error;
      });
    },
    list: Object(forward(membership, "list", always, (cluster) => cluster.presence)),
    watch: (options) => membership.stream(options, ({ cluster }) => cluster.presence.watch(options)),
  };
}

/** @type {(membership: Membership, name: string, ignored: unknown) => Election} */
function electionOf(membership, name, ignored) {
  /** @type {WeakMap<Cluster, Election>} One for each member, because `resign` and `serve` use its campaigns. */
  const elections = new WeakMap();
  /** @type {(cluster: Cluster) => Election} */
  const electionIn = (cluster) => {
    const election = elections.get(cluster) ?? Reflect.apply(cluster.election, cluster, [name, ignored]);
    elections.set(cluster, election);
    return election;
  };
  return {
    campaign: Object(forward(membership, "campaign", always, electionIn)),
    leader: Object(forward(membership, "leader", always, electionIn)),
    // It takes no options, so it must not be passed the time that is left.
    resign: (...given) => membership.call("resign", {}, (cluster) => electionIn(cluster).resign(...given), always),
    observe: (options) =>
      membership.stream(options, ({ cluster }) => electionIn(cluster).observe(options), unlessSame()),
    call(request, options) {
      const mayRepeat = () => Boolean(options?.retry);
      return membership.call("call", options, (cluster, left) => electionIn(cluster).call(request, left), mayRepeat);
    },
    serve(handler, options) {
      const stop = new AbortController();
      let stopMember = electionIn(membership.member.cluster).serve(handler, options);
      const start = (/** @type {Cluster} */ cluster) => void (stopMember = electionIn(cluster).serve(handler, options));
      membership.follow(start, anySignal(stop.signal, options?.signal));
      return () => (stop.abort(), stopMember());
    },
  };
}
