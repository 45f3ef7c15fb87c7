// `usePrefix`. `react.d.ts` documents it.

import { invalid } from "../common/errors.js";
import { ON_LISTED } from "../common/listed.js";
import { nextTurn } from "../common/waiting.js";
import { fingerprint, known } from "./options.js";
import { show, useListener, useSubscription } from "./react.js";

/** @import { Cluster, Key, KeyState } from "../paxoskv.js" */
/** @typedef {(entries: KeyState[] | undefined) => void} SetEntries */

/** @type {(cluster: Cluster, prefix: string, options?: unknown) => KeyState[] | undefined} */
export function usePrefix(cluster, prefix, options) {
  const { bucket, onQuorum } = Object(known("usePrefix", options, ["bucket", "onQuorum"]));
  if (cluster && typeof prefix !== "string") throw invalid('prefix: expected a string, which is "" for all keys');
  const notify = useListener(onQuorum);
  /** @param {SetEntries} setEntries */
  const watch = (setEntries) => watchEntries(cluster, prefix, { bucket, onQuorum: notify }, setEntries);
  return useSubscription(cluster, watch, [fingerprint(prefix), fingerprint(bucket), notify]);
}

/** @type {(cluster: Cluster, prefix: string, options: object, setEntries: SetEntries) => () => void} */
function watchEntries(cluster, prefix, options, setEntries) {
  /** @type {Map<Key, KeyState>} */
  const entries = new Map();
  let [isListed, isDue, isOver] = [false, false, false];
  // A burst of changes is sorted and rendered once.
  const publish = async () => {
    if (isDue) return;
    isDue = true;
    await nextTurn();
    isDue = false;
    if (isListed && !isOver) setEntries([...entries.values()].sort(byKey));
  };
  const onListed = () => {
    isListed = true;
    publish();
  };
  const onReset = () => {
    entries.clear();
    isListed = false;
    if (!marksEnd) onListed();
  };
  const states = cluster.watchPrefix(prefix, { ...options, onReset });
  const marksEnd = ON_LISTED in states;
  if (marksEnd) states[ON_LISTED] = onListed;
  const read = async () => {
    for await (const state of states) {
      if (state.vacant) entries.delete(state.key);
      else if (typeof state.key === "string") entries.set(state.key, state);
      publish();
    }
  };
  read().catch((error) => isOver || show(error, setEntries));
  return () => {
    isOver = true;
    states.return();
    setEntries(undefined);
  };
}

/** @type {(one: KeyState, other: KeyState) => number} Independent of the locale, so that all members agree. */
const byKey = (one, other) => (String(one.key) < String(other.key) ? -1 : 1);
