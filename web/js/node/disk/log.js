// A seat's store, as the worker runs it: the files of `storage/files.js`, rewritten between the batches.

import { setImmediate } from "node:timers/promises";

import { concat } from "../../common/decode.js";
import { ignore, messageOf } from "../../common/errors.js";
import { awaitingDescriptors } from "../../storage/descriptors.js";
import { Files } from "../../storage/files.js";
import { checksum } from "../checksum.js";
import { explain } from "./errors.js";
import { Live } from "./live.js";
import { Reader, SLICE } from "./reader.js";

/** @import { File, Fs } from "./promises.js" */
/** @typedef {{ warn(text: string): void, fail(reason: string): void }} Events */

/** The log is examined once its growth exceeds both `GROWTH` times its live records and `LEAST` bytes. */
const [GROWTH, LEAST] = [2, 8 << 20];

/**
 * A rewrite must read this many bytes for each that is appended meanwhile, or batches wait for it. It reads up to four
 * times the live records twice, so the log grows by about their size.
 */
const PACE = 8;

export class Log {
  #files;
  #fs;
  #events;
  #closed = new AbortController();
  /** The offset after the last durable frame. */
  #end = 0;
  /** The offset beyond which the log is examined next. */
  #limit = Infinity;
  /** @type {Promise<unknown>} The latest append, or the last step of a rewrite. They take turns. */
  #turn = Promise.resolve();
  /** @type {{ debt: number, advanced: () => void, done: Promise<void> } | undefined} `debt` is in bytes to read. */
  #rewrite;

  /**
   * @param {Fs} fs
   * @param {string} directory
   * @param {Events} events
   */
  constructor(fs, directory, events) {
    this.#fs = awaitingDescriptors(fs, this.#closed.signal);
    this.#events = events;
    this.#files = Object.assign(new Files(directory, checksum, fs), { onend: events.fail, onwarn: events.warn });
  }

  /** @returns {Promise<number>} The opening's number. */
  async open() {
    const opening = await this.#files.open((/** @type {string} */ path) => this.#liveEntries(path));
    this.#startAfresh();
    return opening;
  }

  async read() {
    const [{ path }, all] = [this.#files.log, /** @type {Uint8Array[]} */ ([])];
    await this.#rewrite?.done;
    const file = await this.#fs.open(path, "r");
    try {
      for await (const entries of this.#reader(file, path).slices(this.#end)) for (const one of entries) all.push(one);
      return all;
    } finally {
      await file.close();
    }
  }

  /** @type {(entries: Uint8Array[], replace: boolean) => Promise<void>} */
  async write(entries, replace) {
    if (replace) await this.#rewrite?.done;
    for (let rewrite; (rewrite = this.#rewrite) && rewrite.debt > SLICE; ) {
      await new Promise((resolve) => Object.assign(rewrite, { advanced: resolve }));
    }
    await (this.#turn = this.#turn.then(() => (replace ? this.#replace(entries) : this.#append(entries))));
    if (this.#end <= this.#limit || this.#rewrite) return;
    const rewrite = { debt: 0, advanced: ignore, done: Promise.resolve() };
    this.#rewrite = rewrite;
    rewrite.done = this.#rewriteIfSparse().then(() => {
      this.#rewrite = undefined;
      rewrite.advanced();
    });
  }

  close() {
    this.#closed.abort();
    this.#files.close();
  }

  /** @param {Uint8Array[]} entries */
  async #append(entries) {
    await this.#files.write(entries, false);
    const { end } = this.#files.log;
    if (this.#rewrite) this.#rewrite.debt += PACE * (end - this.#end);
    this.#end = end;
  }

  /** @param {Iterable<Uint8Array> | AsyncIterable<Uint8Array>} entries */
  async #replace(entries) {
    await this.#files.write(entries, true);
    this.#startAfresh();
  }

  #startAfresh() {
    this.#end = this.#files.log.end;
    this.#postpone(this.#end);
  }

  /** @param {number} live The size of the live records, in bytes. */
  #postpone(live) {
    this.#limit = this.#end + Math.max(GROWTH * live, LEAST);
  }

  /** @type {(file: File, path: string) => Reader} */
  #reader(file, path) {
    return new Reader(file, path, async (bytes) => {
      if (this.#rewrite) this.#rewrite.debt = Math.max(0, this.#rewrite.debt - bytes);
      this.#rewrite?.advanced();
      await setImmediate();
      this.#closed.signal.throwIfAborted();
    });
  }

  /** The live records of an earlier opening's log. */
  async *#liveEntries(/** @type {string} */ path) {
    const file = await this.#fs.open(path, "r");
    try {
      // That opening may still be writing its last batch, which can look like damage, but not twice in one place.
      for (let previous; ; ) {
        const reader = this.#reader(file, path);
        const live = await Live.find(reader.slices()).catch((/** @type {Error} */ error) => error);
        if (live instanceof Live) return yield* live.filter(this.#reader(file, path).slices(reader.end));
        if (live.message === previous) throw live;
        previous = live.message;
      }
    } finally {
      await file.close();
    }
  }

  /** Never rejects. After a failure the old log stays, or else `Files` fails the next batch. */
  async #rewriteIfSparse() {
    const [{ path }, end] = [this.#files.log, this.#end];
    /** @type {File | undefined} */
    let file;
    let resume = ignore;
    const holdBatches = () => {
      const last = this.#turn;
      this.#turn = last.then(() => new Promise((resolve) => (resume = () => resolve(undefined))));
      this.#turn.catch(ignore);
      return last;
    };
    try {
      file = await this.#fs.open(path, "r");
      const live = await Live.find(this.#reader(file, path).slices(end));
      this.#postpone(live.bytes);
      if (end > 2 * live.bytes) await this.#replace(this.#rewritten(file, live, end, holdBatches));
    } catch (error) {
      this.#limit = Math.max(this.#limit, this.#end + LEAST);
      if (!this.#closed.signal.aborted) this.#events.warn(`cannot rewrite ${path}: ${explain(error)}`);
    } finally {
      resume();
      await file?.close().catch((error) => this.#events.warn(messageOf(error)));
    }
  }

  /**
   * The live records up to `end`, and then all that was appended since.
   *
   * @param {File} file
   * @param {Live} live
   * @param {number} end
   * @param {() => Promise<unknown>} holdBatches Resolves once no append is in progress. None starts afterwards.
   */
  async *#rewritten(file, live, end, holdBatches) {
    const reader = this.#reader(file, this.#files.log.path);
    const appended = async function* (/** @type {number} */ until) {
      for await (const entries of reader.slices(until)) yield concat(entries);
    };
    yield* live.filter(reader.slices(end));
    while (this.#end - reader.end > SLICE) yield* appended(this.#end);
    await holdBatches();
    yield* appended(this.#end);
    // Windows cannot replace a file that is open.
    await file.close();
  }
}
