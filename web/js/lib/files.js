// A seat's store in a folder, for Node, Deno and Bun: the disk of `src/ports/log.rs`.
//
// These runtimes cannot lock a file, so openings do without. Opening n makes the file `opening-n`, which one process alone can. Only then
// does it read the latest log, and copies it to `log-n`. A write counts if no later opening is there once it is on the disk. So either the later
// opening reads it, or it fails.
//
// A log is a row of records. A record has the length of its body in 8 bytes, and then the body: the entries of one batch (`src/entries.rs`).
// Each of the two comes after a checksum. A log is made whole, up to an empty record. So only what comes after that can be cut off by a crash.

import { clock } from "./clock.js";
import { concat } from "./decode.js";
import { SUM, damaged, sealsBy, takenOver, toBytes, toNumber } from "./seal.js";

const HEAD = SUM + 8;

/** How often it looks for a later opening, in milliseconds. Nobody may ask an earlier one to write any more. */
const LOOK = 1000;

export class Files {
  /** Whether it was opened and read. */
  isLoaded = false;
  /** Is called with the reason, when it cannot be used any more. */
  onend;

  // An import would make bundlers look for it.
  #fs = globalThis["process"].getBuiltinModule("node:fs/promises");
  #folder;
  #seals;
  #opening = 0;
  /** What its file says. A folder that was deleted may have another opening of the same number. */
  #mark = crypto.randomUUID();
  /** The log, and how many records it has. */
  #log;
  #records = 0;
  #closed = new AbortController();

  constructor(folder, checksum) {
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

  async open() {
    if (await this.#fs.mkdir(this.#folder, { recursive: true, mode: 0o700 })) await this.#syncNames(`${this.#folder}/..`);
    while (!(await this.#claim()));
    await this.#syncNames(this.#folder);
    const before = await this.#latest("log");
    await this.write(before ? await this.#read(before) : [], true);
    for (const kind of ["log", "new", "opening"]) {
      const earlier = (await this.#numbers(kind)).filter((number) => number < this.#opening);
      await Promise.all(earlier.map((number) => this.#fs.rm(this.#path(kind, number), { force: true })));
    }
    this.#watch().catch((error) => this.onend?.(error.message));
    return this.#opening;
  }

  /** Makes the file of the next opening. Returns whether no other was faster. */
  async #claim() {
    this.#opening = Math.max(await this.#latest("opening"), await this.#latest("log")) + 1;
    this.#closed.signal.throwIfAborted();
    const made = this.#fs.writeFile(this.#path("opening", this.#opening), this.#mark, { flag: "wx" });
    return made.then(() => true, (error) => (error.code === "EEXIST" ? false : Promise.reject(error)));
  }

  async #watch() {
    const { signal } = this.#closed;
    for (; !signal.aborted; await clock.sleep(LOOK, signal)) await this.write([], false);
  }

  async read() {
    const entries = await this.#read(this.#opening);
    this.isLoaded = true;
    return entries;
  }

  /** The bodies in a log. Its last record may be one that a crash has cut off, and that nobody was told of. */
  async #read(opening) {
    const bodies = [];
    let rest = await this.#fs.readFile(this.#path("log", opening));
    const wrong = () => damaged(`record ${bodies.length + 1} of ${this.#path("log", opening)} is not what was written`);
    while (rest.subarray(HEAD).some(Boolean)) {
      const length = this.#seals.unseal(bodies.length, rest.subarray(0, HEAD));
      if (!length) throw wrong();
      const end = HEAD + SUM + toNumber(length);
      const body = this.#seals.unseal(bodies.length, rest.subarray(HEAD, end));
      if (!body && end < rest.length) throw wrong();
      if (body) bodies.push(body);
      rest = rest.subarray(end);
    }
    if (!bodies.some(({ length }) => length === 0)) throw wrong();
    return bodies.filter(({ length }) => length > 0);
  }

  #record(place, body) {
    return concat([this.#seals.seal(place, toBytes(body.length)), this.#seals.seal(place, body)]);
  }

  async write(entries, replace) {
    if (replace) await this.#replace([...entries, new Uint8Array()]);
    else if (entries.length > 0) {
      await this.#log.appendFile(this.#record(this.#records++, concat(entries)));
      await this.#log.datasync();
    }
    const found = await this.#latest("opening");
    if (found > this.#opening) throw takenOver(found, this.#opening);
    const mark = found === this.#opening && (await this.#fs.readFile(this.#path("opening", found), "utf8"));
    if (mark !== this.#mark) throw new Error(`${this.#folder} was emptied`);
  }

  async #replace(entries) {
    const [fresh, path] = [this.#path("new", this.#opening), this.#path("log", this.#opening)];
    await this.#fs.writeFile(fresh, concat(entries.map((entry, place) => this.#record(place, entry))));
    await this.#sync(fresh, "r+");
    // If a step fails from here on, so does the next batch: it is not known which of the two files is the log.
    await this.#log?.close();
    await this.#fs.rename(fresh, path);
    await this.#syncNames(this.#folder);
    [this.#log, this.#records] = [await this.#fs.open(path, "a"), entries.length];
    if (this.#closed.signal.aborted) await this.#log.close();
  }

  async #sync(path, flags) {
    const file = await this.#fs.open(path, flags);
    await file.sync().finally(() => file.close());
  }

  /** Windows cannot sync a folder. */
  async #syncNames(folder) {
    if (globalThis["process"].platform !== "win32") await this.#sync(folder, "r");
  }

  close() {
    this.#closed.abort();
    this.#log?.close().catch(() => {});
  }
}
