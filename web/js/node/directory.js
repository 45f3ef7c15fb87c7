// An instance's data directory, `node-N`, within a parent that several instances may share.

import { randomBytes } from "node:crypto";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";

import { ignore, messageOf } from "../common/errors.js";
import { FILE_MODE } from "../storage/private_files.js";
import { adopt, isClaimed, resumeAdoption } from "./backup/adopt.js";
import { locksExclusively, tryLock } from "./directory_lock.js";
import { exists, fs, makeDirectory, syncNames } from "./disk/fs.js";
import { Store, spaceIn } from "./disk/store.js";
import { newRecord } from "./glue.js";
import {
  RECORD, STORE, checkRestores, hasStores, numbered, read, warnOfNativeStores, withNativeData,
} from "./parent.js";

/** @import { InstanceRecord } from "./parent.js" */
/** @typedef {{ directory: Directory, record: Uint8Array }} Opened */

const [OLD_STORE, COPIED] = ["unused", "refused-copy"];
/** A store that is to replace `STORE`: while it is written, and once it is complete. */
const [PARTIAL_STORE, NEXT_STORE] = ["next.part", "next"];
/** Marks a directory whose store did not open last time. */
const FAILED = "failed";
/** The order in which directories are taken. Trouble may pass, so a seat's directory still comes before a spare's. */
const RANK = { seated: 0, troubled: 1, other: 2 };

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
   * instances finds a quorum. One that cannot be used is skipped while another has the cluster's data, so that it stops
   * only one instance. It adopts no restored store above `limit` bytes.
   *
   * @type {(parent: string, cluster: string, limit?: number) => Promise<Opened>}
   */
  static async choose(parent, cluster, limit = Infinity) {
    await makeDirectory(resolve(parent));
    const path = (/** @type {number} */ number) => resolve(parent, `node-${number}`);
    const names = await fs.readdir(parent);
    if (names.some((name) => /^log-\d+$/.test(name))) {
      throw new Error('it has the store of a member from "paxoskv/ws", which instances cannot take over');
    }
    const numbers = names.flatMap((name) => /^node-([1-9]\d{0,8})$/.exec(name)?.[1] ?? []).map(Number);
    const existing = await Promise.all(numbers.map(async (number) => ({ number, ...(await inspect(path(number))) })));
    const own = existing.filter(({ record }) => (record?.cluster ?? cluster) === cluster);
    /** @type {unknown[]} */
    const errors = [];
    for (const { number, record } of own.sort((one, other) => one.rank - other.rank || one.number - other.number)) {
      // An empty directory could found a new cluster in the place of the one that was skipped.
      if (errors.length > 0 && !record?.hasCluster) continue;
      const found = await Directory.#take(path(number), cluster, limit).catch((error) => void errors.push(error));
      if (!found) continue;
      for (const error of errors) console.warn(`paxoskv: skipped a directory in ${parent}: ${messageOf(error)}`);
      return found;
    }
    if (errors.length > 0) throw errors[0];
    for (let last = Math.max(0, ...numbers); ; ) {
      const found = await Directory.#take(path(++last), cluster, limit);
      if (found) return found;
    }
  }

  /** @type {(path: string, cluster: string, limit: number) => Promise<Opened | undefined>} */
  static async #take(path, cluster, limit) {
    await makeDirectory(path);
    const lock = await tryLock(path);
    if (!lock) return undefined;
    try {
      const [directory, stored] = [new Directory(path, lock), await read(path)];
      if (stored && stored.cluster !== cluster) return await lock.release().then(() => undefined);
      await directory.#finishReplacing();
      await directory.#check(Boolean(stored));
      directory.isExclusive = await locksExclusively(path);
      return { directory, record: await directory.#begin(cluster, stored, limit) };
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
          "it, and the instance rejoins; otherwise keep both copies, stop all instances, and restore from their " +
          "directories with `paxoskv restore --from-stores`",
      );
    }
  }

  /**
   * Returns its record. It adopts a restored store if the parent has no other data of the cluster.
   *
   * @param {string} cluster
   * @param {InstanceRecord | undefined} stored
   * @param {number} limit
   */
  async #begin(cluster, stored, limit) {
    const parent = dirname(this.#path);
    const places = [parent, ...(await numbered(parent, /^\d+$/))];
    const resumed = stored && (await resumeAdoption(this, stored.bytes, places));
    if (resumed) return resumed;
    const isEmpty = !(await hasStores(parent, cluster));
    if (isEmpty) await checkRestores(places);
    const [native, ...others] = isEmpty || !stored ? await withNativeData(places, cluster) : [];
    // A directory that has no cluster yet must not found one beside that data either.
    const kept = native && !stored?.hasCluster ? undefined : stored?.bytes;
    const record = kept ?? firstRecord(cluster, Boolean(native));
    if (!kept) await this.save(record);
    const { adopted, why } = isEmpty && native && others.length === 0 ? await adopt(this, record, native, limit) : {};
    if (adopted) return adopted;
    if (kept || !native) await warnOfNativeStores(parent, why);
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

  /**
   * The rename to `NEXT_STORE` commits it, so a crash leaves either the old store or the new one. The entries cannot be
   * used afterwards.
   */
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

/**
 * A directory that cannot be read may be a seat's.
 *
 * @type {(directory: string) => Promise<{ record?: InstanceRecord | undefined, rank: number }>}
 */
async function inspect(directory) {
  try {
    const [record, hasFailed] = [await read(directory), await exists(join(directory, FAILED))];
    if (record?.isSeated) return { record, rank: hasFailed ? RANK.troubled : RANK.seated };
    return { record, rank: RANK.other };
  } catch {
    return { rank: RANK.troubled };
  }
}
