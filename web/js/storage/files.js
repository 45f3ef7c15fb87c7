// A seat's store in a folder, for Node, Deno and Bun: a `Store` of `types/hooks.d.ts`.
//
// These runtimes cannot lock a file, so openings do without. Opening n makes the file `opening-n`, which one process alone can. Only then
// does it read the latest log, and copies it to `log-n`. A write counts if no later opening is there once it is on the disk. So either the later
// opening reads it, or it fails.
//
// The empty file `opened-n` is made once `log-n` is durable, so a lost log is not mistaken for a new store. `log_file.js`
// has the format of a log; the body of a frame is the entries of one batch (`src/entries.rs`).

import { clock } from "../common/clock.js";
import { concat } from "../common/decode.js";
import { awaitingDescriptors } from "./descriptors.js";
import { LogFile, SECTOR, hasHeader } from "./log_file.js";
import { hasFirstHead, parseV1 } from "./log_file_v1.js";
import { DIRECTORY_MODE, FILE_MODE, restrict } from "./private_files.js";
import { damaged, sealsBy, takenOver } from "./seal.js";

/** The bytes that a log reserves at a time for later batches. */
const SPARE = 1 << 20;

/** How often it looks for a later opening, in milliseconds. Nobody may ask an earlier one to write any more. */
const LOOK = 1000;

// An import would make bundlers look for it.
const builtinFs = () => globalThis["process"].getBuiltinModule("node:fs/promises");

export class Files {
  /** Is called with the reason, when it cannot be used any more. */
  onend;
  /** Is called with a message for the operator. */
  onwarn = (text) => console.warn(`paxoskv: ${text}`);

  #fs;
  #folder;
  #seals;
  #opening = 0;
  /** What its file says. A folder that was deleted may have another opening of the same number. */
  #mark = crypto.randomUUID();
  /** The open log, and its layout. */
  #log;
  #layout;
  /** The first failed append. The log's content is unknown after it, so all later writes fail too. */
  #failure;
  #closed = new AbortController();

  /** @param {any} fs Has the functions of `node:fs/promises` that this uses. */
  constructor(folder, checksum, fs = builtinFs()) {
    this.#fs = awaitingDescriptors(fs, this.#closed.signal);
    [this.#folder, this.#seals] = [globalThis["process"].getBuiltinModule("node:path").resolve(folder), sealsBy(checksum)];
  }

  #path(kind, number) {
    return `${this.#folder}/${kind}-${number}`;
  }

  /** The numbers of the files of a kind. */
  async #numbers(kind) {
    const names = await this.#fs.readdir(this.#folder);
    return names.flatMap((name) => new RegExp(`^${kind}-(\\d+)$`).exec(name)?.slice(1) ?? []).map(Number);
  }

  /** The highest of them, or 0. */
  async #latest(kind) {
    return Math.max(0, ...(await this.#numbers(kind)));
  }

  /** The open log's path, and the offset after the last frame that was begun. */
  get log() {
    return { path: this.#path("log", this.#opening), end: this.#layout.end };
  }

  /** @param {(path: string) => unknown} readEarlier Gets the latest log, and returns the entries that the new one starts with. */
  async open(readEarlier = (path) => this.#readEarlier(path)) {
    if (await this.#fs.mkdir(this.#folder, { recursive: true, mode: DIRECTORY_MODE })) await this.#syncNames(`${this.#folder}/..`);
    await restrict(this.#fs, this.#folder);
    while (!(await this.#claim()));
    await this.#syncNames(this.#folder);
    const [opened, before] = [await this.#latest("opened"), await this.#latest("log")];
    if (before < opened) throw damaged(`${this.#path("log", opened)} is missing`);
    await this.write(before ? await readEarlier(this.#path("log", before)) : [], true);
    await this.#fs.writeFile(this.#path("opened", this.#opening), "", { mode: FILE_MODE });
    await this.#syncNames(this.#folder);
    for (const kind of ["log", "new", "opening", "opened"]) {
      const earlier = (await this.#numbers(kind)).filter((number) => number < this.#opening);
      await Promise.all(earlier.map((number) => this.#fs.rm(this.#path(kind, number), { force: true })));
    }
    this.#watch().catch((error) => this.onend?.(error.message));
    return this.#opening;
  }

  /** Makes the file of the next opening. Returns whether no other was faster. */
  async #claim() {
    this.#opening = Math.max(await this.#latest("opening"), await this.#latest("log"), await this.#latest("opened")) + 1;
    this.#closed.signal.throwIfAborted();
    const made = this.#fs.writeFile(this.#path("opening", this.#opening), this.#mark, { flag: "wx", mode: FILE_MODE });
    return made.then(() => true, (error) => (error.code === "EEXIST" ? false : Promise.reject(error)));
  }

  async #watch() {
    const { signal } = this.#closed;
    for (; !signal.aborted; await clock.sleep(LOOK, signal)) await this.write([], false);
  }

  async read() {
    const [path, layout] = [this.#path("log", this.#opening), new LogFile(this.#seals)];
    const entries = layout.parse(await this.#fs.readFile(path), (what) => damaged(`${path} ${what}`));
    if (layout.end !== this.#layout.end) throw damaged(`${path} has lost its last record`);
    return entries;
  }

  /** The entries in the log of an earlier opening. That may still be writing its last batch, which can look like damage. */
  async #readEarlier(path) {
    const wrong = (what) => damaged(`${path} ${what}`);
    // Any other file may be too large to read.
    const start = await readStart(this.#fs, path, SECTOR);
    if (!hasHeader(start) && !hasFirstHead(start, this.#seals)) throw wrong("has a corrupt record at byte 0");
    for (let bytes = await this.#fs.readFile(path); ; ) {
      try {
        return hasHeader(bytes) ? new LogFile(this.#seals).parse(bytes, wrong) : parseV1(bytes, this.#seals, wrong);
      } catch (error) {
        const again = await this.#fs.readFile(path);
        if (again.equals(bytes)) throw error;
        bytes = again;
      }
    }
  }

  async write(entries, replace) {
    if (this.#failure) throw this.#failure;
    if (replace) await this.#replace(entries);
    else if (entries.length > 0) await this.#append(concat(entries)).catch((error) => Promise.reject((this.#failure = error)));
    const found = await this.#latest("opening");
    if (found > this.#opening) throw takenOver(found, this.#opening);
    const mark = found === this.#opening && (await this.#fs.readFile(this.#path("opening", found), "utf8"));
    if (mark !== this.#mark) throw new Error(`${this.#folder} was emptied`);
  }

  async #append(body) {
    const layout = this.#layout;
    const [at, bytes] = [layout.end, layout.append(body)];
    if (layout.end > layout.reserved) {
      // The header must not claim a length before that is durable.
      layout.reserved = layout.end + SPARE;
      await this.#log.truncate(layout.reserved);
      await this.#log.sync();
      await this.#writeWhenFree(layout.header(), 0);
    }
    await this.#writeWhenFree(bytes, at);
    await this.#log.datasync();
  }

  /** Waits while the disk is full. Unlike a failed sync, a refused write is safe to repeat. */
  async #writeWhenFree(bytes, at) {
    const { signal } = this.#closed;
    for (let wasFull = false; ; wasFull = true, await clock.sleep(LOOK, signal)) {
      try {
        await writeAt(this.#log, bytes, at);
        return wasFull && this.onwarn(`the disk of ${this.#folder} has space again`);
      } catch (error) {
        if (signal.aborted || !["ENOSPC", "EDQUOT"].includes(error.code)) throw error;
        if (!wasFull) this.onwarn(`the disk of ${this.#folder} is full: this seat cannot vote until you free some space`);
      }
    }
  }

  /** `entries` may be an asynchronous iterable. Batches can be appended to the old log until it has ended. */
  async #replace(entries) {
    const [fresh, path, layout] = [this.#path("new", this.#opening), this.#path("log", this.#opening), new LogFile(this.#seals)];
    const file = await this.#fs.open(fresh, "w", FILE_MODE);
    try {
      for await (const entry of entries) {
        const at = layout.end;
        await writeAt(file, layout.append(entry), at);
      }
      await writeAt(file, layout.create([], SPARE), 0);
      await file.truncate(layout.reserved);
      await file.sync();
      this.#closed.signal.throwIfAborted();
    } catch (error) {
      // The partial file may have taken the space that batches need.
      await file.truncate(0).catch(() => {});
      throw error;
    } finally {
      await file.close();
    }
    // If a step fails from here on, so does the next batch: it is not known which of the two files is the log.
    await this.#log?.close();
    await this.#fs.rename(fresh, path);
    await this.#syncNames(this.#folder);
    [this.#log, this.#layout] = [await this.#fs.open(path, "r+"), layout];
    if (this.#closed.signal.aborted) await this.#log.close();
  }

  /** Windows cannot sync a folder. */
  async #syncNames(folder) {
    if (globalThis["process"].platform === "win32") return;
    const file = await this.#fs.open(folder, "r");
    await file.sync().finally(() => file.close());
  }

  close() {
    this.#closed.abort();
    this.#log?.close().catch(() => {});
  }
}

/** @type {(fs: any, path: string, length: number) => Promise<Uint8Array>} The first bytes of a file. */
export async function readStart(fs, path, length) {
  const [file, bytes] = [await fs.open(path, "r"), new Uint8Array(length)];
  const { bytesRead } = await file.read(bytes, 0, length, 0).finally(() => file.close());
  return bytes.subarray(0, bytesRead);
}

async function writeAt(file, bytes, position) {
  for (let done = 0; done < bytes.length; ) {
    done += (await file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
  }
}
