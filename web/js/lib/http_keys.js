// Reads and writes of single keys in "paxoskv/http".

import { PaxosError, checkOptions, ignoreAbsent, invalid, query, time, written } from "./http_request.js";
import { EXPECTED_VERSION, parseVersion } from "./versions.js";

/**
 * @typedef {import("./http_nodes.js").Nodes} Nodes
 * @typedef {import("../http.js").KeyOptions} KeyOptions
 * @typedef {import("../http.js").PutOptions} PutOptions
 */

const COMMON = ["bucket", "timeout", "signal"];

/**
 * @param {unknown} key
 * @param {KeyOptions} options
 * @param {Record<string, unknown>} parameters
 */
const target = (key, { bucket, timeout, signal }, parameters) => ({
  path: `/v1/kv/${written(key)}${query({ bucket, ...parameters, timeout: time(timeout) })}`,
  signal,
});

/** @param {unknown} given */
function condition(given) {
  const version = parseVersion(given);
  if (!version) throw invalid(`expected ${EXPECTED_VERSION}`);
  return { generation: version.generation, headers: { "if-match": `"${version.generation}.${version.revision}"` } };
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {KeyOptions & { wait?: number }} options
 */
export const get = async (nodes, key, options) =>
  nodes.send({ method: "GET", ...target(key, options, { wait: time(options.wait) }) }).catch(ignoreAbsent);

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {unknown} value
 * @param {PutOptions} options
 * @param {{ set?: boolean }} mode
 */
export async function put(nodes, key, value, options, { set } = {}) {
  const { until, erasable, mutable, session } = options;
  if (set) checkOptions("set", options, [...COMMON, "until", "session", "erasable", "mutable"]);
  if (set && (mutable === false || erasable === false)) throw invalid("set always writes a mutable, erasable key");
  const parameters = { until: time(until), erasable, mutable, set, session };
  return nodes.send({ method: "PUT", body: JSON.stringify(value), ...target(key, options, parameters) });
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {unknown} version
 * @param {unknown} value
 * @param {KeyOptions} options
 */
export async function swap(nodes, key, version, value, options) {
  checkOptions("swap", options, COMMON);
  const [{ headers }, body] = [condition(version), JSON.stringify(value)];
  // A node without swaps would ignore the header and put the value, but it refuses this parameter.
  return nodes.send({ method: "PUT", body, headers, ...target(key, options, { mutable: true }) }).catch(ignoreAbsent);
}

/**
 * Tries again only after a definite loss, so the change is applied at most once.
 *
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {(old: unknown) => unknown} change
 * @param {KeyOptions} options
 */
export async function update(nodes, key, change, options) {
  if (typeof change !== "function") throw invalid("update expects a function from the old value to the new one");
  checkOptions("update", options, COMMON);
  const deadline = options.timeout === undefined ? undefined : performance.now() + options.timeout;
  let current = await get(nodes, key, options);
  while (!current?.won) {
    if (current && current.revision === undefined) {
      throw new PaxosError({ code: "WriteOnce", detail: "this key is write-once: only a mutable key can change" });
    }
    const value = await change(current?.value);
    const timeout = deadline === undefined ? undefined : deadline - performance.now();
    if (timeout !== undefined && timeout <= 0) {
      throw new PaxosError({ code: "Timeout", detail: "the update timed out without changing the key" });
    }
    current = current
      ? await swap(nodes, key, current, value, { ...options, timeout })
      : await put(nodes, key, value, { ...options, timeout, mutable: true });
  }
  return current;
}

/**
 * @param {Nodes} nodes
 * @param {unknown} key
 * @param {import("../http.js").EraseOptions} options
 */
export async function erase(nodes, key, options) {
  // A node without swaps ignores the header, but checks the generation.
  const { generation, headers } = "ifVersion" in Object(options) ? condition(options.ifVersion) : {};
  const request = { method: "DELETE", headers, ...target(key, options, { generation }) };
  return (await nodes.send(request).catch(ignoreAbsent))?.erased === true;
}
