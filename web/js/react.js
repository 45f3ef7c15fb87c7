// The module "paxoskv/react": hooks for React 18 and later. `join` comes from whichever build the page uses.

import { useEffect, useRef, useState, useSyncExternalStore } from "react";

// By the cluster's name: components share one membership, since a second one would take another seat.
const memberships = new Map();

export function useCluster(join, name, options) {
  let membership = memberships.get(name);
  if (!membership) memberships.set(name, (membership = new Membership(name, () => join(name, options))));
  const { cluster, error } = useSyncExternalStore(membership.subscribe, membership.read, () => NOWHERE);
  if (error) throw error;
  return cluster;
}

export function useKey(cluster, key, { bucket } = {}) {
  const [state, setState] = useState();
  useEffect(() => cluster && follow(cluster.watch(key, { bucket }), setState), [cluster, key, bucket]);
  return state;
}

export function useLeader(cluster, name, value = null, { ttl } = {}) {
  const [held, setHeld] = useState();
  const [leader, setLeader] = useState();
  const latest = useRef(value);
  useEffect(() => {
    latest.current = value;
  });
  useEffect(() => cluster && follow(cluster.election(name).observe(), setLeader), [cluster, name]);
  useEffect(() => {
    if (!cluster) return undefined;
    const unmounted = new AbortController();
    campaign(cluster.election(name), latest, ttl, unmounted.signal, setHeld).catch((error) => {
      if (!unmounted.signal.aborted) show(error, setHeld);
    });
    return () => {
      unmounted.abort();
      setHeld(undefined);
    };
  }, [cluster, name, ttl]);
  return { held, leader };
}

const NOWHERE = { cluster: undefined, error: undefined };

class Membership {
  #name;
  #join;
  #readers = new Set();
  #state = NOWHERE;
  // Another object for each stay in the cluster, so that one that is over knows it.
  #stay;
  #leaving;

  constructor(name, join) {
    this.#name = name;
    this.#join = join;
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

  // Joins, and joins again where the page was left and is shown again.
  async #enter() {
    const stay = (this.#stay = {});
    const isOver = () => this.#stay !== stay;
    try {
      for (;;) {
        const cluster = await this.#join();
        if (isOver()) return cluster.leave();
        this.#set({ cluster });
        const reason = await cluster.closed;
        if (isOver()) return;
        if (reason.code !== "Closed") throw reason;
        this.#set(NOWHERE);
        await new Promise((shown) => addEventListener("pageshow", shown, { once: true }));
        if (isOver()) return;
      }
    } catch (error) {
      if (!isOver()) this.#set({ error });
    }
  }

  #leave() {
    this.#stay = undefined;
    // Whoever comes next may have other options.
    if (memberships.get(this.#name) === this) memberships.delete(this.#name);
    this.#state.cluster?.leave();
    this.#set(NOWHERE);
  }

  #set(state) {
    this.#state = state;
    for (const reader of this.#readers) reader();
  }
}

// Passes each state on, until the function that it returns is called.
function follow(states, setState) {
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

// Campaigns for as long as the component is there: again, where the office was lost.
async function campaign(election, value, ttl, unmounted, setHeld) {
  while (!unmounted.aborted) {
    const held = await election.campaign(value.current, { ttl, signal: unmounted });
    if (!unmounted.aborted) {
      setHeld(held);
      await Promise.race([aborted(held.signal), aborted(unmounted)]);
    }
    if (unmounted.aborted) return held.release();
    setHeld(undefined);
  }
}

function aborted(signal) {
  return new Promise((resolve) => {
    signal.addEventListener("abort", resolve, { once: true });
    if (signal.aborted) resolve();
  });
}

// React's error boundaries catch what is thrown while it renders. That this tab has left is no error.
function show(error, setState) {
  if (error?.code !== "Closed") {
    setState(() => {
      throw error;
    });
  }
}
