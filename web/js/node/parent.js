// Finds out what the parent of the instances' directories holds: their records, and the stores of native nodes.

import { join } from "node:path";

import { decode } from "../common/decode.js";
import { ignore, messageOf } from "../common/errors.js";
import { toError } from "../member/calls.js";
import { isAdopted, isClaimed } from "./backup/adopt.js";
import { exists, fs, isMissing } from "./disk/fs.js";
import { readRecord } from "./glue.js";

/** @typedef {{ bytes: Uint8Array, cluster: string, hasCluster: boolean, isSeated: boolean }} InstanceRecord */

export const [RECORD, STORE] = ["instance", "store"];
/** What `paxoskv restore` leaves in its directory if it fails. */
const UNFINISHED = "restore.unfinished";
const RESTORE_AGAIN = "if it was restored, stop all instances, and restore into `1` within a new `data` directory";
const NATIVE_STORE = /^store(-\d+-\d+\.\w+|\.redb)$/;

/** @type {(directory: string) => Promise<InstanceRecord | undefined>} */
export async function read(directory) {
  const path = join(directory, RECORD);
  const bytes = await fs.readFile(path).catch((error) => (isMissing(error) ? undefined : Promise.reject(error)));
  try {
    return bytes && { ...decode(readRecord(bytes)), bytes };
  } catch (thrown) {
    throw new Error(`${path}: ${messageOf(toError(thrown))}`, { cause: thrown });
  }
}

/** @type {(parent: string, pattern: RegExp) => Promise<string[]>} The paths whose names match. */
export async function numbered(parent, pattern) {
  return (await fs.readdir(parent)).filter((name) => pattern.test(name)).map((name) => join(parent, name));
}

/** @type {(parent: string, cluster: string) => Promise<boolean>} Whether any instance of this cluster has a store. */
export async function hasStores(parent, cluster) {
  for (const path of await numbered(parent, /^node-\d+$/)) {
    const isOwn = ((await read(path).catch(ignore))?.cluster ?? cluster) === cluster;
    if (isOwn && (await exists(join(path, STORE)).catch(() => true))) return true;
  }
  return false;
}

/** An empty cluster must not take the place of one that was to be restored. */
export async function checkRestores(/** @type {string[]} */ places) {
  for (const place of places) {
    if (!(await exists(join(place, UNFINISHED)))) continue;
    throw new Error(`a restore into ${place} did not finish: run it again, or delete that directory`);
  }
}

/**
 * The directories in which a native node keeps this cluster. An empty cluster must not take the place of their data.
 *
 * @type {(places: string[], cluster: string) => Promise<string[]>}
 */
export async function withNativeData(places, cluster) {
  const found = [];
  for (const place of places) {
    // Without a record, it is the store of a node with a seat number, or a restored one.
    const record = await read(place);
    if (record ? record.cluster === cluster && record.hasCluster : await hasNativeStore(place)) found.push(place);
  }
  return found;
}

/** @type {(directory: string) => Promise<boolean>} */
async function hasNativeStore(directory) {
  const names = await fs.readdir(directory).catch((error) => (isMissing(error) ? [] : Promise.reject(error)));
  return names.some((name) => NATIVE_STORE.test(name)) && !(await isAdopted(directory));
}

/**
 * Names the stores that no instance has adopted, as after `paxoskv restore`. Their cluster's name is unknown here.
 *
 * @type {(parent: string, why?: string) => Promise<void>}
 */
export async function warnOfNativeStores(parent, why = RESTORE_AGAIN) {
  const own = await numbered(parent, /^node-\d+$/);
  for (const place of [parent, ...(await numbered(parent, /^\d+$/)), ...own]) {
    if (!(await hasNativeStore(place).catch(ignore))) continue;
    if (!own.includes(place) && ((await exists(join(place, RECORD))) || (await isClaimed(place)))) continue;
    console.warn(`paxoskv: ${place} has the store of a native node, which this instance does not use: ${why}`);
  }
}
