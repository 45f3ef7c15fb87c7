// Chooses where an instance keeps its data, and checks the backup that it may restore.

import { decode } from "../common/decode.js";
import { PaxosError, invalid } from "../common/errors.js";
import { restorableBytes } from "./backup/quota.js";
import { openBackup } from "./backup/read.js";
import { Directory, defaultParent, firstRecord } from "./directory.js";
import { explain } from "./disk/errors.js";
import { readRecord } from "./glue.js";
import { Memory } from "./memory.js";

/** @typedef {Directory | Memory} Data */

/**
 * @param {import("../storage/quota.js").Plan & { name: string }} plan
 * @param {import("../node.js").InstanceOptions} options
 * @returns {Promise<{ data: Data, record: Uint8Array, backup?: import("./backup/read.js").Backup }>}
 */
export async function openData(plan, options) {
  const { restoreFrom, noBootstrap, quota } = options;
  const [cluster, limit] = [plan.name, await restorableBytes(plan, quota)];
  if (restoreFrom === undefined) return choose(cluster, options, limit);
  // With both, a volume that is not mounted would bring old data back.
  if (noBootstrap) throw invalid("options.restoreFrom: it creates a cluster, so remove `noBootstrap` for the restore");
  const { data, record } = await choose(cluster, options, limit);
  try {
    const { hasCluster } = decode(readRecord(record));
    if (!hasCluster) return { data, record, backup: await openBackup(restoreFrom, cluster, limit) };
  } catch (error) {
    await data.close();
    throw error;
  }
  console.warn(
    `paxoskv: this instance's directory has a cluster, so it does not restore ${restoreFrom}: remove ` +
      "`restoreFrom`, or stop all instances and start them with empty directories",
  );
  return { data, record };
}

/**
 * @param {string} cluster
 * @param {import("../node.js").InstanceOptions} options
 * @param {number} limit The size of the largest store that it may adopt, in bytes.
 * @returns {Promise<{ data: Data, record: Uint8Array }>}
 */
async function choose(cluster, { data, memory }, limit) {
  if (memory) return { data: new Memory(), record: firstRecord(cluster, false) };
  const parent = data ?? defaultParent(cluster);
  const { directory, record } = await Directory.choose(parent, cluster, limit).catch((cause) => {
    throw new PaxosError("Storage", `cannot use ${parent}: ${explain(cause)}`, cause);
  });
  return { data: directory, record };
}
