// Takes over a store that `paxoskv restore` has made, and on which no node has run.
//
// Two copies of that seat must never run, and these runtimes cannot take the store's lock. But a native node has to
// create the first segment of the second opening before it votes. So the instance claims the store by renaming a
// directory to that name. That fails if a node or another instance was faster, and afterwards their renames fail.
//
// The claim contains a token, which the instance also keeps until it has finished. So after a crash only that instance
// repeats the adoption, and only if its node has never run.

import { randomBytes } from "node:crypto";
import { join } from "node:path";

import { decode } from "../../common/decode.js";
import { PaxosError, messageOf } from "../../common/errors.js";
import { toError } from "../../member/calls.js";
import { DIRECTORY_MODE, FILE_MODE } from "../../storage/private_files.js";
import { exists, fs, makeDirectory, syncNames } from "../disk/fs.js";
import { adoptStore, readRecord } from "../glue.js";
import { readRestored } from "./native_store.js";

/** @typedef {{ entries: Uint8Array[], record: Uint8Array }} Restored */
/** @typedef {Pick<import("../directory.js").Directory, "path" | "save" | "replaceStore">} Target */

const CLAIM = "store-000002-000001.log";
/** In the instance's directory, followed by the token. */
const ADOPTING = "adopting-";
/** With this directory, a native node sets the store aside, and does not bootstrap: `node/src/storage/aside.rs`. */
const TAKEN_OUT = "taken-out.new";
const ADOPTED = "adopted";

/** @type {(source: string) => Promise<boolean>} Whether an instance has taken over the store in this directory. */
export const isAdopted = (source) => exists(join(source, TAKEN_OUT, ADOPTED));

/** @type {(source: string) => Promise<boolean>} Whether an instance has at least begun to. A segment is a file. */
export const isClaimed = (source) => fs.readdir(join(source, CLAIM)).then(() => true, () => false);

/**
 * @param {Target} target
 * @param {Uint8Array} record The target's record.
 * @param {string} source A directory with a native store.
 * @param {number} limit In bytes of the quota. It rejects a restored store that is larger.
 * @returns {Promise<{ adopted?: Uint8Array, why?: string }>} Its new record, or why a store could not be loaded.
 */
export async function adopt(target, record, source, limit) {
  const segments = await segmentsIn(source);
  if (!segments || (await exists(join(source, CLAIM)))) return {};
  // What looks like damage may be a native node's write in progress.
  const restored = await load(segments, record, limit).catch((error) =>
    error instanceof PaxosError ? Promise.reject(error) : messageOf(toError(error)),
  );
  if (typeof restored === "string") return { why: restored };
  if (!restored) return {};
  const token = randomBytes(16).toString("hex");
  await touch(target.path, ADOPTING + token);
  const isOwn = await claim(source, token, segments);
  if (isOwn) await complete(target, source, restored);
  await forget(target, token);
  return isOwn ? { adopted: restored.record } : {};
}

/**
 * Completes an adoption that a crash has interrupted.
 *
 * @type {(target: Target, record: Uint8Array, sources: string[]) => Promise<Uint8Array | undefined>}
 */
export async function resumeAdoption(target, record, sources) {
  const token = (await fs.readdir(target.path)).find((name) => name.startsWith(ADOPTING))?.slice(ADOPTING.length);
  if (!token) return undefined;
  let restored;
  for (const source of sources) {
    const segments = (await exists(join(source, CLAIM, token))) && (await segmentsIn(source));
    if (!segments) continue;
    restored = await load(segments, record, Infinity).catch((error) => Promise.reject(toError(error)));
    if (restored) await complete(target, source, restored);
  }
  await forget(target, token);
  return restored?.record;
}

/** @type {(source: string) => Promise<string[] | undefined>} The paths, unless the store has any other files. */
async function segmentsIn(source) {
  const names = await fs.readdir(source);
  const files = names.filter((name) => /^store(-.*\.(log|snapshot)|\.redb)$/.test(name) && name !== CLAIM).sort();
  const isUsed = names.some((name) => /^(instance|refused-copy|unused\.new|taken-out\.new|next\..*)$/.test(name));
  if (isUsed || !files.every((name) => /^store-000001-\d{6}\.log$/.test(name))) return undefined;
  return files.map((name) => join(source, name));
}

/** @type {(segments: string[], own: Uint8Array, limit: number) => Promise<Restored | undefined>} */
async function load(segments, own, limit) {
  const entries = await readRestored(segments, limit);
  const record = entries && adoptStore(own, entries);
  if (!entries || !record) return undefined;
  const [wanted, found] = [own, record].map((bytes) => JSON.stringify(decode(readRecord(bytes)).cluster));
  if (found === wanted) return { entries, record };
  throw new Error(`it belongs to cluster ${found}: join that, or run \`paxoskv restore --cluster ${wanted}\``);
}

/** @type {(source: string, token: string, segments: string[]) => Promise<boolean>} */
async function claim(source, token, segments) {
  const [prepared, path] = [join(source, ADOPTING + token), join(source, CLAIM)];
  await fs.mkdir(prepared, DIRECTORY_MODE);
  await touch(prepared, token);
  try {
    await fs.rename(prepared, path);
  } catch (error) {
    await fs.rm(prepared, { recursive: true });
    if (await exists(path)) return false;
    throw error;
  }
  // A node may have run meanwhile, and have removed that segment again.
  const isUnchanged = String(await segmentsIn(source)) === String(segments);
  if (!isUnchanged) await fs.rm(path, { recursive: true, force: true });
  await syncNames(source);
  return isUnchanged;
}

/** @type {(target: Target, source: string, restored: Restored) => Promise<void>} */
async function complete(target, source, { entries, record }) {
  await target.replaceStore(entries);
  await target.save(record);
  await makeDirectory(join(source, TAKEN_OUT));
  await touch(join(source, TAKEN_OUT), ADOPTED);
  console.warn(`paxoskv: this instance has adopted the restored store in ${source}, which is no longer used`);
}

/** @type {(target: Target, token: string) => Promise<void>} */
async function forget(target, token) {
  await fs.rm(join(target.path, ADOPTING + token));
  await syncNames(target.path);
}

/** @type {(directory: string, name: string) => Promise<void>} */
async function touch(directory, name) {
  await fs.writeFile(join(directory, name), "", { mode: FILE_MODE });
  await syncNames(directory);
}
