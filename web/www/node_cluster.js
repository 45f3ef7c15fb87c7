// Gives the panels the interface of a cluster of tabs, on top of a node's HTTP API.

import { connect } from "../js/http.js";

/**
 * @typedef {import("../js/http.js").Session} Session
 * @typedef {Omit<import("../js/http.js").WriteOptions, "session"> & { session?: Promise<Session> }} WriteOptions
 */

/** In milliseconds: the interval of polls, for what HTTP cannot watch, and the time limit of each. */
const INTERVAL = 2000;
const TIMEOUT = 8000;

export const nextPoll = () => new Promise((resolve) => setTimeout(resolve, INTERVAL));

export class NodeCluster {
  /** A proxy may serve the node under a sub-path. */
  #base = new URL(".", location.href).href;
  #client;
  #pass;
  /** @type {Session | undefined} */
  ownSession;
  /** Whether the node's latest status says that it has no quorum. */
  lacksQuorum = false;

  /** @param {string | undefined} pass */
  constructor(pass) {
    const client = connect(this.#base, { pass });
    this.#client = client;
    this.#pass = pass;
    this.get = client.get.bind(client);
    this.swap = client.swap.bind(client);
    this.erase = client.erase.bind(client);
    this.keys = client.keys.bind(client);
    this.lock = client.lock.bind(client);
    this.watch = client.watch.bind(client);
    this.watchPrefix = client.watchPrefix.bind(client);
  }

  /** Opened on first use, so that looking at the page writes nothing. */
  get session() {
    if (this.ownSession?.state === "active") return Promise.resolve(this.ownSession);
    return this.#client.openSession().then((session) => (this.ownSession = session));
  }

  put = this.#create.bind(this, "put");
  set = this.#create.bind(this, "set");

  /**
   * @param {"put" | "set"} method
   * @param {unknown} key
   * @param {unknown} value
   * @param {WriteOptions} options
   */
  async #create(method, key, value, options) {
    const session = await options.session;
    return this.#client[method](key, value, { ...options, session });
  }

  /**
   * @param {unknown} key
   * @param {{ bucket?: string }} options
   */
  async owner(key, { bucket = "" }) {
    if (typeof key !== "string") throw new Error("only a text key can be looked up in a listing");
    const [first] = (await this.list("v1/keys", { bucket, prefix: key, limit: "1" })).keys;
    return first?.key === key ? first.owner : undefined;
  }

  /** @param {string} name */
  election(name) {
    const election = this.#client.election(name);
    return { campaign: election.campaign.bind(election), observe: () => leaders(this, name) };
  }

  /**
   * Gets a listing. Without a quorum it asks for what this node has learned, and sets `isLocal`.
   *
   * @param {string} path
   * @param {Record<string, string>} query
   */
  async list(path, query) {
    try {
      if (!this.lacksQuorum) return await this.read(path, { ...query, timeout: "5s" });
    } catch (error) {
      // The status can be outdated, and some passes cannot read it.
      if (Object(error).status !== 503) throw error;
    }
    return { ...(await this.read(path, { ...query, local: "true" })), isLocal: true };
  }

  /**
   * Gets a route once, without the client's retries. An error has the response's `status`, if there was one.
   *
   * @param {string} path
   * @param {Record<string, string>} [query]
   */
  async read(path, query) {
    const response = await fetch(`${this.#base}${path}?${new URLSearchParams(query)}`, {
      headers: this.#pass ? { authorization: `Bearer ${this.#pass}` } : {},
      signal: AbortSignal.timeout(TIMEOUT),
    });
    if (response.ok) return response.json();
    const { detail = response.statusText } = await response.json().catch(() => ({}));
    throw Object.assign(new Error(detail), { status: response.status });
  }
}

/**
 * Polls for changes of the leader. It is not a generator, which could only be stopped at the next change.
 *
 * @param {NodeCluster} cluster
 * @param {string} name
 */
function leaders(cluster, name) {
  let done = false;
  /** @type {number | undefined} */
  let shown = -1;
  const next = async () => {
    for (; !done; await nextPoll()) {
      try {
        // Getting the leader of a vacant election would fill the console with 404s.
        /** @type {{ elections: { name: string, value: unknown, token: number }[] }} */
        const { elections } = await cluster.read("v1/elections", { prefix: name });
        const leader = elections.find((election) => election.name === name);
        if (leader?.token === shown) continue;
        shown = leader?.token;
        return { value: { value: leader?.value, generation: shown, vacant: !leader } };
      } catch (error) {
        // The header reports a node that is unreachable or has no quorum.
        if (Object(error).status === 403) throw error;
      }
    }
    return { done };
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: () => (done = true) }) };
}
