// Private instances for tests: a cluster of one, on a port that the system chooses.

import { isIP } from "node:net";

import { invalid } from "../common/errors.js";
import { isLoopback } from "./server.js";

const PORT_ZERO = /^(?:wss?:\/\/)?(?:\[([^\]]+)\]|([^:/]+)):0+$/i;

const USAGE = 'port 0 gives a private instance, as in { peers: ["localhost:0"], memory: true }';

/**
 * Returns the host of a private instance, or `undefined` if no peer has port 0.
 *
 * @param {string[]} peers
 * @param {import("../node.js").InstanceOptions} options
 */
export function privateHost(peers, { memory, listen }) {
  const [, bracketed, plain] = peers.map((peer) => PORT_ZERO.exec(peer)).find(Boolean) ?? [];
  const host = (bracketed ?? plain)?.toLowerCase();
  if (host === undefined) return undefined;
  const refuse = (/** @type {string} */ what) => invalid(`options.peers: ${USAGE}, so ${what}`);
  if (peers.length > 1) throw refuse("it cannot have other peers: give each a fixed port");
  if (host !== "localhost" && !(isIP(host) && isLoopback(host))) throw refuse("it needs a loopback address");
  if (!memory) throw refuse("it needs `memory: true`: to keep data, give a fixed port");
  if (listen !== undefined) throw refuse("it cannot be used with `listen`");
  return host;
}
