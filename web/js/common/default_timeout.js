// The option `defaultTimeout`. It is added to the options of a call, so the call behaves as if it had named it.
//
// The package's own calls through a handle pass `timeout: Infinity` where the default must not apply.

import { tagOf } from "./realms.js";

/** The calls that get the default, by the position of their options. Those that wait for another member are missing. */
const CLUSTER = [
  "locks query status openSession releases",
  "get erase erasePrefix expiry owner keys createBucket dropBucket lock whereis broadcast replace resize " +
    "resumeSession renewSession endSession",
  "put set update register send call",
  "swap",
];
const ELECTION = ["leader", "call"];
const PRESENCE = ["list", "set"];

/**
 * Invalid options stay as they are, for the call to report.
 *
 * @type {(name: string, options: any, timeout: number) => unknown}
 */
function withTimeout(name, options, timeout) {
  const waits = name === "lock" ? !options?.ifAvailable && !options?.steal : name === "get" && options?.wait;
  if (waits || (options?.timeout ?? null) !== null || tagOf(options ?? {}) !== "Object") return options;
  return { __proto__: options ?? {}, ...options, timeout };
}

/** @type {(target: object, name: string, value: unknown) => void} */
const define = (target, name, value) =>
  void Object.defineProperty(target, name, { value, writable: true, configurable: true });

/** @type {(handle: any, calls: string[], timeout: number, target?: object) => any} */
function wrap(handle, calls, timeout, target = handle) {
  calls.forEach((names, at) => {
    for (const name of names.split(" ")) {
      const method = handle[name];
      if (!method) continue;
      define(target, name, (/** @type {unknown[]} */ ...given) => {
        given[at] = withTimeout(name, given[at], timeout);
        return method.apply(handle, given);
      });
    }
  });
  return target;
}

/**
 * Makes the calls of a new cluster handle, of any entry point, use a default timeout.
 *
 * @template {object} T
 * @param {T} cluster
 * @param {number | undefined} timeout In milliseconds.
 * @returns {T} The same handle.
 */
export function withDefaultTimeout(cluster, timeout) {
  if (!timeout) return cluster;
  const { election, presence } = Object(cluster);
  const electionOf = (/** @type {unknown[]} */ ...given) => wrap(election.apply(cluster, given), ELECTION, timeout);
  define(cluster, "election", electionOf);
  // Clusters without presence share one object.
  const own = presence && wrap(presence, PRESENCE, timeout, { watch: presence.watch.bind(presence) });
  if (own) define(cluster, "presence", own);
  return wrap(cluster, CLUSTER, timeout);
}
