// Erasing all keys with a prefix. The core's version would add to the WebAssembly of every page.

import { PaxosError, invalid } from "../common/errors.js";

/** @import { Cluster, EraseReport } from "../types/cluster.js" */

/** The number of erases in flight. */
const CONCURRENCY = 64;

/**
 * @param {Pick<Cluster, "keys" | "erase">} cluster
 * @param {string} prefix
 * @param {{ bucket: string, timeout: number, signal?: AbortSignal }} options
 * @returns {Promise<EraseReport>}
 */
export async function erasePrefix(cluster, prefix, options) {
  if (prefix === "") throw invalid("the prefix is empty, which would erase every key: give a longer one");
  const end = performance.now() + options.timeout;
  /** @type {string[]} */
  const keys = [];
  for await (const { key } of cluster.keys(prefix, { ...options, consistent: true })) keys.push(String(key));
  const permanent = new Set();
  const erase = (/** @type {string} */ key) =>
    cluster.erase(key, { ...options, timeout: Math.max(0, end - performance.now()) }).catch((error) => {
      // The listing has accepted the same arguments, so this refusal is about the entry.
      if (error instanceof PaxosError && error.code === "InvalidArgument") permanent.add(key);
      else throw error;
    });
  for (let at = 0; at < keys.length; at += CONCURRENCY) await Promise.all(keys.slice(at, at + CONCURRENCY).map(erase));
  return { erased: keys.filter((key) => !permanent.has(key)), permanent: keys.filter((key) => permanent.has(key)) };
}
