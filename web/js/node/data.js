// Chooses where an instance keeps its data.

import { PaxosError } from "../common/errors.js";
import { Directory, defaultParent, firstRecord } from "./directory.js";
import { explain } from "./disk/errors.js";
import { Memory } from "./memory.js";

/** @typedef {Directory | Memory} Data */

/**
 * @param {string} cluster
 * @param {import("../node.js").InstanceOptions} options
 * @returns {Promise<{ data: Data, record: Uint8Array }>}
 */
export async function openData(cluster, { data, memory }) {
  if (memory) return { data: new Memory(), record: firstRecord(cluster, false) };
  const parent = data ?? defaultParent(cluster);
  const { directory, record } = await Directory.choose(parent, cluster).catch((cause) => {
    throw new PaxosError("Storage", `cannot use ${parent}: ${explain(cause)}`, cause);
  });
  return { data: directory, record };
}
