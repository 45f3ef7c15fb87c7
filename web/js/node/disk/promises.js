// A part of `node:fs/promises`, made from the synchronous calls of `node:fs`. Those use no thread of Node's pool.

/** @import * as Promises from "node:fs/promises" */
/** @typedef {(name: string, ...values: any[]) => Promise<any>} Call Runs `fs[name + "Sync"]`. */
/** @typedef {Pick<typeof Promises, (typeof BY_PATH)[number]> & { open: Open }} Fs */
/** @typedef {(path: string, flags: string, mode?: number) => Promise<File>} Open */
/** @typedef {Omit<Handle, never>} File */

/** Results lose their methods on the way from the worker, and a `Buffer` arrives as a `Uint8Array`. */
const BY_PATH = /** @type {const} */ ([
  "access",
  "chmod",
  "link",
  "mkdir",
  "readdir",
  "readFile",
  "realpath",
  "rename",
  "rm",
  "stat",
  "statfs",
  "writeFile",
]);

/** A file is synced whenever this many bytes have been written to it. One long sync would hold up the seat's votes. */
const MAX_UNSYNCED = 4 << 20;

class Handle {
  #call;
  /** @type {number | undefined} */
  #descriptor;
  #unsynced = 0;

  /**
   * @param {Call} call
   * @param {number} descriptor
   */
  constructor(call, descriptor) {
    this.#call = call;
    this.#descriptor = descriptor;
  }

  /** @type {Call} Another file may have got the number of a closed descriptor. */
  #use(name, ...values) {
    if (this.#descriptor === undefined) return Promise.reject(new Error("the file is closed"));
    return this.#call(name, this.#descriptor, ...values);
  }

  /** @type {(into: Uint8Array, offset: number, length: number, at: number | null) => Promise<{ bytesRead: number }>} */
  async read(into, offset, length, at) {
    const target = into.subarray(offset, offset + length);
    /** @type {Uint8Array} It is a copy if it comes from the worker. */
    const filled = await this.#use("read", target, at);
    if (filled.buffer !== target.buffer) target.set(filled);
    return { bytesRead: filled.length };
  }

  /** @type {(bytes: Uint8Array, offset: number, length: number, at: number) => Promise<{ bytesWritten: number }>} */
  async write(bytes, offset, length, at) {
    await this.#beforeWriting(length);
    return { bytesWritten: await this.#use("write", bytes, offset, length, at) };
  }

  /** @type {(bytes: Uint8Array) => Promise<void>} Writes all of it at the current position. */
  async writeFile(bytes) {
    await this.#beforeWriting(bytes.length);
    await this.#use("writeFile", bytes);
  }

  /** @param {number} length */
  async #beforeWriting(length) {
    // A caller may repeat a write that found the disk full, but a failed sync must never pass for that.
    if (this.#unsynced >= MAX_UNSYNCED) await this.datasync().catch(withoutCode);
    this.#unsynced += length;
  }

  /** @type {() => Promise<{ size: number }>} */
  stat() {
    return this.#use("fstat");
  }

  /** @type {(length: number) => Promise<void>} */
  truncate(length) {
    return this.#use("ftruncate", length);
  }

  /** @type {() => Promise<void>} */
  sync() {
    this.#unsynced = 0;
    return this.#use("fsync");
  }

  /** @type {() => Promise<void>} */
  datasync() {
    this.#unsynced = 0;
    return this.#use("fdatasync");
  }

  async close() {
    const closing = this.#descriptor !== undefined && this.#use("close");
    this.#descriptor = undefined;
    await closing;
  }
}

/** @param {Error} cause */
function withoutCode(cause) {
  throw new Error(cause.message, { cause });
}

/** @type {(call: Call) => Fs} */
export function promisesOver(call) {
  const byPath = BY_PATH.map((name) => [name, (/** @type {unknown[]} */ ...values) => call(name, ...values)]);
  /** @type {Open} */
  const open = async (...values) => new Handle(call, await call("open", ...values));
  return { ...Object.fromEntries(byPath), open };
}
