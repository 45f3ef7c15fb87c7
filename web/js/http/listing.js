// The listings of "paxoskv/http".

import { named } from "../common/names.js";
import { call } from "./call.js";
import { iteration } from "./watch.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} Options
 * @typedef {{ keys: object[], next: string | null }} Page
 */

/**
 * @param {Nodes} nodes
 * @param {string} prefix
 * @param {Options} options
 */
export function keys(nodes, prefix, options) {
  const { bucket, local } = options;
  const request = { method: "GET", path: "/v1/keys", what: named("prefix", prefix) };
  /** @returns {AsyncGenerator<unknown, void>} */
  async function* items() {
    /** @type {string | undefined} */
    let after;
    do {
      // Without `consistent`, a node of 0.1.2 that has no quorum answers from its own state.
      const parameters = { prefix, bucket, after, consistent: !local, local };
      /** @type {Page} */
      const page = await call(nodes, { ...request, parameters }, options);
      for (const listed of page.keys) yield nodes.codec.entry(listed);
      after = page.next ?? undefined;
    } while (after !== undefined);
  }
  return iteration(items());
}
