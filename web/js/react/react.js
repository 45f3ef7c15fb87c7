// The module "paxoskv/react": hooks for React 18 and later. `join` comes from whichever build the page uses.

import { useEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";

import { throwUncaught } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { campaign } from "./campaign.js";
import { checkSame, fingerprint, known } from "./options.js";

// By the cluster's name: components share one membership, since a second one would take another seat.
const memberships = new Map();
// The clusters that `useCluster` has joined.
const joined = new WeakSet();
// By cluster: resolves once its unmounted leaders with a TTL have resigned. Leaving earlier would keep them in office.
const resignations = new WeakMap();
// How long leaving waits for that, in milliseconds. Without a quorum it would be for ever.
const RESIGN_TIMEOUT = 10_000;
// The longest pause between attempts to join after the data was cleared, in milliseconds.
const LONGEST_CLEARING = 5_000;

export function useCluster(join, name, options) {
  // Without a name, the ticket or the pass selects the cluster.
  const id = name || fingerprint([options?.ticket, options?.http]);
  let membership = memberships.get(id);
  if (!membership) memberships.set(id, (membership = new Membership(id, name, { join, options })));
  useEffect(() => checkSame(membership.joining, { join, options }));
  const { cluster, error } = useSyncExternalStore(membership.subscribe, membership.read, () => NOWHERE);
  if (error) throw error;
  return cluster;
}

export function useKey(cluster, key, options) {
  const { bucket, onQuorum } = known("useKey", options, ["bucket", "onQuorum"]);
  const notify = useListener(onQuorum);
  const watch = (setState) => follow(cluster.watch(key, { bucket, onQuorum: notify }), setState);
  return useSubscription(cluster, watch, [fingerprint(key), fingerprint(bucket), notify]);
}

export function useLeader(cluster, name, value = null, options) {
  const { ttl, onQuorum } = known("useLeader", options, ["ttl", "onQuorum"]);
  const [latest, notify] = [useLatest(value), useListener(onQuorum)];
  const observe = (setLeader) => follow(cluster.election(name).observe({ onQuorum: notify }), setLeader);
  const lead = (setHeld) => {
    const unmounted = new AbortController();
    const ended = campaign(cluster.election(name), latest, ttl, unmounted.signal, setHeld).catch((error) => {
      if (!unmounted.signal.aborted) show(error, setHeld);
    });
    return () => {
      unmounted.abort();
      if (ttl) resignations.set(cluster, Promise.resolve(resignations.get(cluster)).then(() => ended));
      setHeld(undefined);
    };
  };
  const leader = useSubscription(cluster, observe, [name, notify]);
  return { held: useSubscription(cluster, lead, [name, ttl]), leader };
}

// The state that `subscribe` last set for these dependencies. Effects run after rendering, so the state of the previous
// ones is still there for one render, and is hidden.
export function useSubscription(cluster, subscribe, dependencies) {
  const source = useMemo(() => subscribe, [cluster, ...dependencies]);
  const [last, setLast] = useState();
  useEffect(() => {
    if (!cluster) return undefined;
    // A function is an updater that throws: see `show`.
    return source((state) => {
      if (typeof state !== "function") setLast(state && { source, state });
      else if (!isReplaced(cluster, state.error)) setLast(state);
    });
  }, [source]);
  return last?.source === source ? last.state : undefined;
}

// Whether an error only says that `useCluster` is about to replace the cluster.
export const isReplaced = (cluster, error) => error?.dataCleared && joined.has(cluster);

function useLatest(value) {
  const latest = useRef(value);
  useEffect(() => {
    latest.current = value;
  });
  return latest;
}

// A stable function that calls the latest listener. Anything but a function is returned for the cluster to check.
export function useListener(listener) {
  const latest = useLatest(listener);
  const [stable] = useState(() => (value) => latest.current?.(value));
  return typeof listener === "function" ? stable : listener;
}

const NOWHERE = { cluster: undefined, error: undefined };

class Membership {
  #id;
  #name;
  #readers = new Set();
  #state = NOWHERE;
  // Another object for each stay in the cluster, so that one that is over knows it.
  #stay;
  #leaving;

  constructor(id, name, joining) {
    this.#id = id;
    this.#name = name;
    this.joining = joining;
  }

  read = () => this.#state;

  subscribe = (reader) => {
    this.#readers.add(reader);
    clearTimeout(this.#leaving);
    if (!this.#stay) this.#enter();
    return () => {
      this.#readers.delete(reader);
      // In StrictMode a component is unmounted and mounted again at once.
      if (this.#readers.size === 0) this.#leaving = setTimeout(() => this.#leave());
    };
  };

  // Joins, and joins again when the page is restored or the site's data was cleared.
  async #enter() {
    const stay = (this.#stay = {});
    const { join, options: given } = this.joining;
    // Effects that depend on the cluster have to run again for a new member, so the hook does not use `rejoin` unasked.
    const { onCleared, ...rest } = given?.rejoin ? {} : (given ?? {});
    const options = onCleared ? rest : given;
    const isOver = () => this.#stay !== stay;
    const nextShow = () => new Promise((resolve) => addEventListener("pageshow", resolve, { once: true }));
    // Set once the page was left. A join that this has interrupted may fail only after the page is restored.
    let shown;
    const hide = () => (shown = nextShow());
    const attempt = async () => {
      for (;;) {
        await shown;
        shown = undefined;
        try {
          return await join(this.#name, options);
        } catch (error) {
          if (error?.code !== "Closed" || !shown || isOver()) throw error;
        }
      }
    };
    globalThis.addEventListener?.("pagehide", hide, true);
    try {
      for (let wasCleared = false; ; ) {
        // The first join can meet a clearing too, unless the application has its own storage.
        const cluster = await (wasCleared || !given?.storage ? whileClearing(attempt) : attempt());
        if (isOver()) return cluster.leave();
        joined.add(cluster);
        this.#set({ cluster });
        // With a pass, `join` returns an HTTP client, which outlasts a visit to another page.
        if (!cluster.closed) return;
        const reason = await cluster.closed;
        if (isOver()) return;
        if (reason.code !== "Closed" && !reason.dataCleared) throw reason;
        this.#set(NOWHERE);
        wasCleared = reason.dataCleared;
        if (wasCleared) Promise.resolve().then(onCleared).catch(throwUncaught);
        else await nextShow();
        if (isOver()) return;
      }
    } catch (error) {
      if (!isOver()) this.#set({ error });
    } finally {
      globalThis.removeEventListener?.("pagehide", hide, true);
    }
  }

  #leave() {
    this.#stay = undefined;
    // Whoever comes next may have other options.
    if (memberships.get(this.#id) === this) memberships.delete(this.#id);
    if (this.#state.cluster) leave(this.#state.cluster);
    this.#set(NOWHERE);
  }

  #set(state) {
    this.#state = state;
    for (const reader of this.#readers) reader();
  }
}

// Storage fails until the browser has finished clearing it.
async function whileClearing(join) {
  for (let pause = 50; ; pause *= 2) {
    try {
      return await join();
    } catch (error) {
      if (error?.code !== "Storage" || pause > LONGEST_CLEARING) throw error;
      // Full storage does not pass by itself, and each attempt takes seconds.
      if (/QuotaExceededError/.test(error.message)) throw error;
      await sleep(pause);
    }
  }
}

export async function leave(cluster) {
  if (resignations.has(cluster)) {
    await Promise.race([resignations.get(cluster), aborted(AbortSignal.timeout(RESIGN_TIMEOUT))]);
  }
  cluster.leave();
}

// Passes each state on, until the function that it returns is called.
export function follow(states, setState) {
  let isOver = false;
  (async () => {
    for await (const state of states) {
      if (isOver) return;
      setState(state);
    }
  })().catch((error) => isOver || show(error, setState));
  return () => {
    isOver = true;
    states.return();
    setState(undefined);
  };
}

function aborted(signal) {
  return new Promise((resolve) => {
    signal.addEventListener("abort", resolve, { once: true });
    if (signal.aborted) resolve();
  });
}

// React's error boundaries catch what is thrown while it renders. That this tab has left is no error.
export function show(error, setState) {
  if (error?.code !== "Closed") {
    const fail = () => {
      throw error;
    };
    setState(Object.assign(fail, { error }));
  }
}
