// `join` for a request or a Durable Object.

import { refused } from "../common/errors.js";
import { text } from "../common/options.js";
import { warn } from "../common/warn.js";
import { startMember } from "./member.js";
import { readJoinOptions } from "./options.js";

/** This many members take about a third of an isolate's memory. */
const MANY = 100;

/** The members of this isolate that have not left. */
let members = 0;

/** @type {(name: string, given: import("../types/workerd.js").JoinOptions) => Promise<object>} */
export async function join(name, given) {
  // `join({ ticket })` gets the advice about tickets.
  const options = readJoinOptions(typeof name === "object" ? name : given);
  const checkOwner = ownerCheck();
  const { tab, cluster } = await startMember(text(name, "name"), options);
  // Every call passes through one of these. Another request would break the sockets, or wait for ever.
  const { core } = tab.node;
  Object.defineProperty(tab.node, "core", { get: () => (checkOwner(), core) });
  const [leave, statuses] = [tab.leave.bind(tab), tab.statuses.bind(tab)];
  tab.leave = (reason) => (checkOwner(), leave(reason));
  tab.statuses = (signal) => (checkOwner(), statuses(signal));
  const beforeLeave = tab.drain.beforeLeave.bind(tab.drain);
  tab.drain.beforeLeave = (options) => (checkOwner(), beforeLeave(options));
  countUntil(cluster.closed);
  return cluster;
}

/**
 * The runtime does not say when a request has ended, so only their number reveals members that were forgotten.
 *
 * @param {Promise<unknown>} closed
 */
function countUntil(closed) {
  members += 1;
  closed.then(() => (members -= 1));
  if (members < MANY) return;
  warn(`${MANY} members have not left, and can exhaust memory: call leave() before each request ends`);
}

/** Returns a function that throws in any request or object but the current one. */
function ownerCheck() {
  /** @type {<T>(use: () => T) => T} */
  const explain = (use) => {
    try {
      return use();
    } catch (cause) {
      throw refused("a Cluster belongs to one request or Durable Object: call join in each, not globally", cause);
    }
  };
  // The runtime checks the owner of a socket on each access. This one is never connected.
  const socket = explain(() => new WebSocketPair()[0]);
  return () => explain(() => socket.readyState);
}
