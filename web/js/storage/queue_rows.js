// The requests for locks of all tabs, in the order that the browser has given them: see `queue.js`.
//
// Each request is a row of the database `paxoskv/<cluster>/queue`, and the key that the browser generates for it is its fencing token. A tab
// that removes rows says so on a channel of the same name: at once, and again when they are deleted, for tabs that did not listen before.
//
// Only rows with a TTL wait for the disk. The others are of no use after a power cut, except for the last key, and
// `tokens.js` makes up for that.

import { Channel, randomHex } from "../browser/channel.js";
import { Database, NEWER, result } from "../browser/database.js";
import { usedByRust } from "../browser/lock_ways.js";
import { acquire, held } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { PaxosError, ignore } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { NO_NODE, leaseOf } from "./queue_leases.js";

/** Of so many rows a tab remembers that they are over. */
const REMEMBERED = 1_000;
/** For so many milliseconds the word that rows are deleted waits for another message to go with. */
const LATER = 50;

/**
 * @typedef {{ name: string, mode: string, limit?: number, by: string | true, session: string, node: string,
 *   claim?: import("./queue_leases.js").Claim }} Request `node` is the Web Lock of its tab's node.
 * @typedef {Request & { token: number, over: AbortSignal }} Row
 */

/** A token that was never used may be generated again, in a database that was made anew. */
const idOf = ({ session, token }) => `${session} ${token}`;

function make(database) {
  // Texts come after all numbers. A read stops there; else Chromium goes on through all that was ever deleted, and is ever slower.
  database.createObjectStore("rows", { keyPath: "token", autoIncrement: true }).put({ token: "end" });
  database.createObjectStore("meta").put(randomHex(8), "id");
}

const nameOf = (cluster) => `paxoskv/${cluster}/queue`;

export const openQueue = (database, cluster, create = make) => database.open(nameOf(cluster), 1, create);

export class Rows {
  /** Is called when this ends. Until it returns, no tab uses a database that was made anew. */
  onend;
  /** Is called a turn of the event loop after a row was removed. */
  onidle;

  /** Until it is closed, here or by the browser, or has failed. */
  isOpen = true;
  #end = new AbortController();
  /** Aborted after `onend`. */
  ended = this.#end.signal;
  #failure;

  #database = new Database("relaxed");
  #channel;
  #opened;
  #retry;
  /** The rows that were read, and are not known to be over, by their ids. */
  #known = new Map();
  /** Rows up to this token were read. To read them again would go through all that were deleted, which Chromium keeps for a long time. */
  #last = 0;
  /** The ids of rows that are over, and may not have been deleted yet. */
  #over = new Set();
  /** How many transactions are under way. They may have read any of these rows. */
  #reading = 0;
  /** What the next transaction adds, and what it deletes. */
  #added = new Set();
  #removed = [];
  /** The ids that the next message has. */
  #news = [];
  /** Its messages come in the next turn of the event loop, also in a hidden page. */
  #turns = new MessageChannel();

  /** `firstUnused` resolves to a number that is above all tokens that have been used. `retry` is that of `room.js`. */
  constructor(cluster, retry, firstUnused) {
    this.#retry = retry;
    this.#channel = new Channel(nameOf(cluster), (ids) => Array.isArray(ids) && this.#heed(ids));
    this.#turns.port1.onmessage = () => (this.#writeSoon(), this.onidle?.());
    this.#database.onend = () => this.close();
    this.#opened = this.#open(cluster, firstUnused).catch((error) => this.#fail(error));
  }

  async #open(cluster, firstUnused) {
    const name = nameOf(cluster);
    await this.#retry(() => openQueue(this.#database, cluster));
    const [id] = await this.#transact("readonly", ({ meta }) => (meta ? [meta.get("id")] : []));
    if (!id) throw usedByRust(cluster);
    // A database can be deleted by force under a holder that is busy. So all tabs that have one open say which, and wait for those of others.
    const own = await acquire(`${name}/${id}`, { mode: "shared", signal: this.ended });
    onAbort([this.ended], () => own?.release());
    for (const { rest } of await held(`${name}/`)) {
      if (rest !== id) (await acquire(`${name}/${rest}`, { signal: this.ended }))?.release();
    }
    // The next key is the first whole number above one that is put. No row has this one.
    const token = (await firstUnused()) - 0.5;
    await this.#transact("readwrite", ({ rows }) => [rows.put({ token }), rows.delete(token)]);
  }

  /**
   * Adds a row. `entered` resolves to the `rows` of its lock, among which it is `at` that index. It may never do so once this has ended.
   *
   * @param {Request} request
   * @returns {{ entered: Promise<{ rows: Row[], at: number }>, leave: () => void }}
   */
  add(request) {
    const addition = { request, resolve: ignore };
    const entered = new Promise((resolve) => Object.assign(addition, { resolve }));
    let row;
    entered.then(({ rows, at }) => (row = rows[at]));
    if (this.#added.add(addition).size === 1) this.#writeSoon();
    const leave = () => {
      if (row) this.remove(row);
      else if (!this.#added.delete(addition)) entered.then(leave);
    };
    return { entered, leave };
  }

  /** Notifies all tabs that a row is over. It is deleted with the next request, or in the next turn. */
  remove(row) {
    this.#heed([idOf(row)]);
    this.#news.push(idOf(row));
    this.#notify();
    if (this.#removed.push(row) === 1) this.#turns.port2.postMessage(0);
  }

  removeAllOf(lease) {
    [...this.#known.values()].filter(({ row }) => leaseOf(row) === lease).forEach(({ row }) => this.remove(row));
  }

  /** @returns {Promise<Row[] | void>} The rows that are not over, unless this has ended. */
  async all() {
    await this.#opened;
    const list = ([news]) => this.#withKnown(news).filter(({ over }) => !over.aborted);
    return this.#transact("readonly", ({ rows }) => [this.#readNew(rows)], list).catch((error) => this.#fail(error));
  }

  /** Deletes what is over at once, since the page may stand still after this. */
  close() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.onend?.();
    this.#end.abort();
    this.#added.clear();
    this.#write();
    this.#notify();
    this.#database.close();
    this.#channel.close();
    this.#turns.port1.close();
  }

  throwIfFailed() {
    if (this.#failure) throw this.#failure;
  }

  #fail(error) {
    if (!this.isOpen) return;
    const code = this.#database.end === NEWER ? "Outdated" : "Storage";
    this.#failure = error instanceof PaxosError ? error : new PaxosError(code, `the lock queue failed: ${error.message}`);
    this.close();
  }

  #notify = () => {
    if (this.#news.length > 0) this.#channel.post(this.#news.splice(0));
  };

  /** What is added and removed until then goes together. */
  #writeSoon() {
    this.#opened.then(() => this.#write());
  }

  #write() {
    const [added, removed] = [[...this.#added], this.#removed.splice(0)];
    this.#added.clear();
    if (added.length + removed.length === 0) return;
    let attempts = 0;
    const work = ({ rows }) => {
      attempts += 1;
      removed.forEach(({ token }) => rows.delete(token));
      return [...added.map(({ request }) => rows.add(request)), this.#readNew(rows)];
    };
    const enter = (results) => {
      const locks = new Map(added.map(({ request }) => [request.name, []]));
      this.#withKnown(results.at(-1)).forEach((row) => locks.get(row.name)?.push(row));
      added.forEach(({ request, resolve }, at) => {
        const rows = locks.get(request.name);
        // Firefox may have kept this row from an attempt in which another one did not fit.
        const isStale = (row) => leaseOf(row) === leaseOf(request) && row.token < results[at];
        if (attempts > 1) rows.filter(isStale).forEach((row) => this.remove(row));
        resolve({ rows, at: rows.findLastIndex(({ token }) => token === results[at]) });
      });
      removed.forEach((row) => this.#news.push(idOf(row)));
      if (removed.length > 0) clock.set(this.#notify, performance.now() + LATER);
    };
    const durability = added.some(({ request }) => request.node === NO_NODE) ? "strict" : undefined;
    this.#transact("readwrite", work, enter, durability).catch((error) => this.#fail(error));
  }

  /**
   * Makes requests, and hands their results to `use` once the transaction is complete. It ends without waiting for an answer, so a tab that stands
   * still in the middle holds nobody up.
   */
  async #transact(mode, request, use = (results) => results, durability = undefined) {
    this.#reading += 1;
    try {
      const work = (stores, commit) => {
        const results = Promise.all(request(stores).map(result));
        commit();
        return results;
      };
      return use(await this.#retry(() => this.#database.transact(mode, work, durability)));
    } finally {
      this.#reading -= 1;
      this.#forget();
    }
  }

  #readNew(rows) {
    return rows.getAll(IDBKeyRange.bound(this.#last, Infinity, true));
  }

  /** The rows that were just read, over or not, and all others that are not over, in their order. */
  #withKnown(news) {
    const over = [];
    for (const stored of news) {
      const [id, end] = [idOf(stored), new AbortController()];
      this.#last = Math.max(this.#last, stored.token);
      if (this.#over.has(id)) over.push({ ...stored, over: AbortSignal.abort(id) });
      else if (!this.#known.has(id)) this.#known.set(id, { row: { ...stored, over: end.signal }, end });
    }
    return [...over, ...Array.from(this.#known.values(), ({ row }) => row)].sort((one, other) => one.token - other.token);
  }

  #heed(ids) {
    for (const id of ids) {
      const known = this.#known.get(id);
      this.#known.delete(id);
      this.#over.add(id);
      known?.end.abort(id);
    }
    this.#forget();
  }

  #forget() {
    for (const id of this.#over) {
      if (this.#reading > 0 || this.#over.size <= REMEMBERED) return;
      this.#over.delete(id);
    }
  }
}
