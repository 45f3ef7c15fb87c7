// An instance's data directory, `node-N`, within a parent that several instances may share.

import { randomBytes } from "node:crypto";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";

import { decode } from "../common/decode.js";
import { ignore, messageOf } from "../common/errors.js";
import { toError } from "../member/calls.js";
import { FILE_MODE } from "../storage/private_files.js";
import { adopt, isAdopted, isClaimed, resumeAdoption } from "./backup/adopt.js";
import { locksExclusively, tryLock } from "./directory_lock.js";
import { exists, fs, isMissing, makeDirectory, syncNames } from "./disk/fs.js";
import { Store, spaceIn } from "./disk/store.js";
import { newRecord, readRecord } from "./glue.js";

/** @typedef {{ bytes: Uint8Array, cluster: string, hasCluster: boolean, isSeated: boolean }} InstanceRecord */
/** @typedef {{ directory: Directory, record: Uint8Array }} Opened */

const [RECORD, STORE, OLD_STORE, COPIED] = ["instance", "store", "unused", "refused-copy"];
/** A store that is to replace `STORE`: while it is written, and once it is complete. */
const [PARTIAL_STORE, NEXT_STORE] = ["next.part", "next"];
/** Marks a directory whose store did not open last time. */
const FAILED = "failed";
/** What `paxoskv restore` leaves in its directory if it fails. */
const UNFINISHED = "restore.unfinished";
const RESTORE_AGAIN = "if it was restored, stop all instances, and restore into `1` within a new `data` directory";
const NATIVE_STORE = /^store(-\d+-\d+\.\w+|\.redb)$/;

/** The same as that of native nodes. */
export function defaultParent(/** @type {string} */ cluster) {
  const { XDG_DATA_HOME = "" } = process.env;
  const home = isAbsolute(XDG_DATA_HOME) ? XDG_DATA_HOME : join(homedir(), ".local/share");
  const escape = (/** @type {string} */ text) => Buffer.from(text).toString("hex").replace(/../g, "%$&");
  return join(home, "paxoskv", cluster.replace(/^\.|[^\w.-]/gu, escape) || "%");
}

/** @type {(cluster: string, hasCluster: boolean) => Uint8Array} */
export const firstRecord = (cluster, hasCluster) => newRecord(cluster, randomBytes(16), hasCluster);

export class Directory {
  /** Whether no other instance can take it before it is closed. */
  isExclusive = false;

  #path;
  #lock;

  /**
   * Locks a directory of this cluster. Those whose store has held a seat come first, so that a restart of fewer
   * instances finds a quorum. One that cannot be used comes last, so that it stops only one instance.
   *
   * @type {(parent: string, cluster: string) => Promise<Opened>}
   */
  static async choose(parent, cluster) {
    await makeDirectory(resolve(parent));
    const path = (/** @type {number} */ number) => resolve(parent, `node-${number}`);
    const names = await fs.readdir(parent);
    if (names.some((name) => /^log-\d+$/.test(name))) {
      throw new Error('it has the store of a member from "paxoskv/ws", which instances cannot take over');
    }
    const numbers = names.flatMap((name) => /^node-([1-9]\d{0,8})$/.exec(name)?.[1] ?? []).map(Number);
    const inspect = async (/** @type {number} */ number) => {
      const [record, hasFailed] = [await read(path(number)).catch(ignore), await exists(join(path(number), FAILED))];
      return { number, record, rank: hasFailed ? 2 : record?.isSeated ? 0 : 1 };
    };
    const existing = await Promise.all(numbers.map(inspect));
    const own = existing.filter(({ record }) => (record?.cluster ?? cluster) === cluster);
    /** @type {unknown[]} */
    const errors = [];
    for (const { number } of own.sort((one, other) => one.rank - other.rank || one.number - other.number)) {
      const found = await Directory.#take(path(number), cluster).catch((error) => void errors.push(error));
      if (!found) continue;
      for (const error of errors) console.warn(`paxoskv: skipped a directory in ${parent}: ${messageOf(error)}`);
      return found;
    }
    if (errors.length > 0) throw errors[0];
    for (let last = Math.max(0, ...numbers); ; ) {
      const found = await Directory.#take(path(++last), cluster);
      if (found) return found;
    }
  }

  /** @type {(path: string, cluster: string) => Promise<Opened | undefined>} */
  static async #take(path, cluster) {
    await makeDirectory(path);
    const lock = await tryLock(path);
    if (!lock) return undefined;
    try {
      const [directory, stored] = [new Directory(path, lock), await read(path)];
      if (stored && stored.cluster !== cluster) return await lock.release().then(() => undefined);
      await directory.#finishReplacing();
      await directory.#check(Boolean(stored));
      directory.isExclusive = await locksExclusively(path);
      return { directory, record: await directory.#begin(cluster, stored?.bytes) };
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * @param {string} path
   * @param {import("./directory_lock.js").Lock} lock
   */
  constructor(path, lock) {
    this.#path = path;
    this.#lock = lock;
  }

  get path() {
    return this.#path;
  }

  get store() {
    return join(this.#path, STORE);
  }

  /** What the plan of its node needs. */
  get plan() {
    /** @type {import("../types/hooks.js").StorageHook} */
    const store = ({ fail }) => new Store(this.store, fail, (isOpen) => this.#noteOpening(isOpen));
    return { data: this.store, ownsData: this.isExclusive, store, spaceIn };
  }

  /** @param {boolean} isOpen */
  async #noteOpening(isOpen) {
    const marker = join(this.#path, FAILED);
    await (isOpen ? fs.rm(marker, { force: true }) : fs.writeFile(marker, "", { mode: FILE_MODE })).catch(ignore);
  }

  /** @param {boolean} hasRecord */
  async #check(hasRecord) {
    if (!hasRecord && (await exists(this.store))) {
      throw new Error(`${join(this.#path, RECORD)} is missing: delete its directory, and the instance rejoins`);
    }
    if (await exists(join(this.#path, COPIED))) {
      throw new Error(
        `${this.#path} was refused because another copy of it was running: if the other seats are a quorum, delete ` +
          'it, and the instance rejoins; otherwise see "Copied directories" in docs/operations/recovery.md',
      );
    }
  }

  /**
   * Returns its record. It adopts a restored store if the parent has no other data of the cluster.
   *
   * @param {string} cluster
   * @param {Uint8Array | undefined} stored
   */
  async #begin(cluster, stored) {
    const parent = dirname(this.#path);
    const places = [parent, ...(await numbered(parent, /^\d+$/))];
    const resumed = stored && (await resumeAdoption(this, stored, places));
    if (resumed) return resumed;
    const isEmpty = !(await hasStores(parent, cluster));
    if (isEmpty) await checkRestores(places);
    const [native, ...others] = isEmpty || !stored ? await withNativeData(places, cluster) : [];
    const record = stored ?? firstRecord(cluster, Boolean(native));
    if (!stored) await this.save(record);
    const { adopted, why } = isEmpty && native && others.length === 0 ? await adopt(this, record, native) : {};
    if (adopted) return adopted;
    if (stored || !native) await warnOfNativeStores(parent, why);
    else if (!(await isClaimed(native))) {
      const joins = `${native} has the data of a native node, so this instance only joins its cluster`;
      console.warn(`paxoskv: ${joins}${why ? `; it cannot adopt that store: ${why}` : ""}`);
    }
    return record;
  }

  /** @param {Uint8Array} record */
  async save(record) {
    await this.#write(`${RECORD}.part`, record);
    await fs.rename(join(this.#path, `${RECORD}.part`), join(this.#path, RECORD));
    await syncNames(this.#path);
  }

  /** Keeps the directory from starting again. Two copies would otherwise keep taking the seat from each other. */
  async markCopied() {
    await this.#write(COPIED, new Uint8Array());
    await syncNames(this.#path);
  }

  async discardStore() {
    if (!(await exists(this.store))) return;
    await fs.rm(join(this.#path, OLD_STORE), { recursive: true, force: true });
    await fs.rename(this.store, join(this.#path, OLD_STORE));
    await syncNames(this.#path);
  }

  /** @returns {Promise<Uint8Array[]>} The store's log entries. */
  async readStore() {
    return (await exists(this.store)) ? withStore(this.store, (store) => store.read()) : [];
  }

  /** The rename to `NEXT_STORE` commits it, so a crash leaves either the old store or the new one. */
  async replaceStore(/** @type {Uint8Array[]} */ entries) {
    const partial = join(this.#path, PARTIAL_STORE);
    await this.#finishReplacing();
    await withStore(partial, (store) => store.write(entries, true));
    await fs.rename(partial, join(this.#path, NEXT_STORE));
    await syncNames(this.#path);
    await this.#finishReplacing();
  }

  /** Drops a replacement that was not committed, and completes one that was. It is safe to interrupt and repeat. */
  async #finishReplacing() {
    await fs.rm(join(this.#path, PARTIAL_STORE), { recursive: true, force: true });
    if (!(await exists(join(this.#path, NEXT_STORE)))) return;
    await this.discardStore();
    await fs.rename(join(this.#path, NEXT_STORE), this.store);
    await syncNames(this.#path);
  }

  close() {
    return this.#lock.release();
  }

  /** @type {(name: string, bytes: Uint8Array) => Promise<void>} */
  async #write(name, bytes) {
    const file = await fs.open(join(this.#path, name), "w", FILE_MODE);
    await file.writeFile(bytes).then(() => file.sync()).finally(() => file.close());
  }
}

/** @type {<T>(path: string, work: (store: Store) => Promise<T>) => Promise<T>} Creates the store if it is missing. */
async function withStore(path, work) {
  const store = new Store(path);
  try {
    await store.open();
    return await work(store);
  } finally {
    store.close();
  }
}

/** @type {(directory: string) => Promise<InstanceRecord | undefined>} */
async function read(directory) {
  const path = join(directory, RECORD);
  const bytes = await fs.readFile(path).catch((error) => (isMissing(error) ? undefined : Promise.reject(error)));
  try {
    return bytes && { ...decode(readRecord(bytes)), bytes };
  } catch (thrown) {
    throw new Error(`${path}: ${messageOf(toError(thrown))}`, { cause: thrown });
  }
}

/** @type {(parent: string, pattern: RegExp) => Promise<string[]>} The paths whose names match. */
async function numbered(parent, pattern) {
  return (await fs.readdir(parent)).filter((name) => pattern.test(name)).map((name) => join(parent, name));
}

/** @type {(parent: string, cluster: string) => Promise<boolean>} Whether any instance of this cluster has a store. */
async function hasStores(parent, cluster) {
  for (const path of await numbered(parent, /^node-\d+$/)) {
    const isOwn = ((await read(path).catch(ignore))?.cluster ?? cluster) === cluster;
    if (isOwn && (await exists(join(path, STORE)).catch(() => true))) return true;
  }
  return false;
}

/** An empty cluster must not take the place of one that was to be restored. */
async function checkRestores(/** @type {string[]} */ places) {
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
async function withNativeData(places, cluster) {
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
async function warnOfNativeStores(parent, why = RESTORE_AGAIN) {
  const own = await numbered(parent, /^node-\d+$/);
  for (const place of [parent, ...(await numbered(parent, /^\d+$/)), ...own]) {
    if (!(await hasNativeStore(place).catch(ignore))) continue;
    if (!own.includes(place) && ((await exists(join(place, RECORD))) || (await isClaimed(place)))) continue;
    console.warn(`paxoskv: ${place} has the store of a native node, which this instance does not use: ${why}`);
  }
}
