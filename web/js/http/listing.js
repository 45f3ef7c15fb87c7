// The listings of "paxoskv/http".

import { warn } from "../common/warn.js";
import { call } from "./call.js";
import { query } from "./request.js";
import { iteration } from "./watch.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} Options
 * @typedef {{ keys: object[], next: string | null, stale?: boolean }} Page
 */

const PATH = "/v1/keys";

/**
 * @param {Nodes} nodes
 * @param {string} prefix
 * @param {Options} options
 */
export function keys(nodes, prefix, options) {
  const { bucket, consistent, local } = options;
  /** @returns {AsyncGenerator<unknown, void>} */
  async function* items() {
    /** @type {string | undefined} */
    let after;
    do {
      const page = await bestPage(nodes, { prefix, bucket, after, consistent, local }, options);
      if (page.stale) listing.stale = true;
      for (const listed of page.keys) yield nodes.codec.entry(listed);
      after = page.next ?? undefined;
    } while (after !== undefined);
  }
  /** @type {AsyncGenerator<unknown, void> & { stale: boolean }} */
  const listing = Object.assign(iteration(items()), { stale: false });
  return listing;
}

/**
 * Requests a page. A stale one, and its warning, are used only if no other node has a quorum.
 *
 * @param {Nodes} nodes
 * @param {Record<string, unknown>} parameters
 * @param {Options} options
 * @returns {Promise<Page>}
 */
async function bestPage(nodes, parameters, options) {
  const deadline = performance.now() + (options.timeout ?? Infinity);
  /** @type {string[]} */
  const warnings = [];
  const request = { method: "GET", onWarning: (/** @type {string} */ text) => void warnings.push(text) };
  const page = await call(nodes, { ...request, path: PATH, parameters }, options);
  if (page.stale) {
    const again = { ...request, path: PATH + query(parameters), signal: options.signal };
    const current = await nodes.race(again, deadline - performance.now(), (other) => !other.stale);
    if (current) return current;
  }
  warnings.forEach(warn);
  return page;
}
