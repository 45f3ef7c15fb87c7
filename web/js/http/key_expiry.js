// Reads a key's deadline and TTL, which a node sends as headers.

import { call } from "./call.js";
import { targetOf } from "./keys.js";
import { HttpError, ignoreAbsent } from "./request.js";

/** The warning of a node of 0.1.2 that has read the value, but not the TTL. */
const UNREAD = /the key's expiry could not be read[^"]*/;

/**
 * @param {Response} response
 * @returns {Promise<import("../types/cluster.js").Expiry>}
 */
async function expiryOf(response) {
  // An unread body would keep the connection busy.
  await response.arrayBuffer();
  const failure = response.headers.get("paxoskv-warning")?.match(UNREAD);
  if (failure) throw new HttpError({ code: "Timeout", detail: failure[0] });
  const deadline = response.headers.get("paxoskv-expires-at");
  const ttl = response.headers.get("paxoskv-ttl-ms");
  return { ...(deadline && { deadline: Date.parse(deadline) }), ...(ttl && { ttl: Number(ttl) }) };
}

/**
 * @param {import("./nodes.js").Nodes} nodes
 * @param {unknown} key
 * @param {import("./options.js").Options} options
 * @returns {Promise<import("../types/cluster.js").Expiry | undefined>}
 */
export function readExpiry(nodes, key, options) {
  const request = { method: "GET", ...targetOf(nodes, key), parameters: { bucket: options.bucket } };
  return call(nodes, { ...request, read: expiryOf }, options).catch(ignoreAbsent);
}
