// A seat's store in a Durable Object's SQLite database. docs/internals/formats.md describes the tables.
// As with any `storage` hook, the entries carry their own checksums.

import { concat } from "../common/decode.js";
import { damaged, takenOver } from "../storage/seal.js";
import { lengthOf, unshared } from "../storage/sealed_log.js";

const FORMAT = 1;

/** The bytes of an entry in one row, at most. Cloudflare limits rows to 2 MB. */
const PIECE = 1 << 20;

/** Batches share a row of up to this many bytes. Cloudflare bills each row that is inserted, updated or deleted. */
const SHARED_ROW = 16 << 10;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS paxoskv_store (format INTEGER, opening INTEGER, pieces INTEGER);
  CREATE TABLE IF NOT EXISTS paxoskv_log (number INTEGER PRIMARY KEY, last INTEGER, bytes BLOB)`;

export class SqliteStore {
  #storage;
  #onLength;
  #opening = 0;
  #length = 0;

  /**
   * @param {import("cloudflare:workers").ObjectStorage} storage
   * @param {(bytes: number) => void} [onLength] Is told the log's length after each write, and before it is first read.
   */
  constructor(storage, onLength) {
    this.#storage = storage;
    this.#onLength = onLength;
  }

  async open() {
    const { sql } = this.#storage;
    await this.#commit(() => {
      sql.exec(SCHEMA);
      const [head] = sql.exec("SELECT * FROM paxoskv_store");
      if (head && head.format !== FORMAT) {
        throw new Error(`this seat's store has format ${head.format}: deploy the release of paxoskv that wrote it`);
      }
      if (!head) sql.exec("INSERT INTO paxoskv_store VALUES (?, 0, 0)", FORMAT);
      this.#opening = (head?.opening ?? 0) + 1;
      sql.exec("UPDATE paxoskv_store SET opening = ?", this.#opening);
      this.#length = this.#measure();
    });
    return this.#opening;
  }

  /** @returns {number} */
  #measure() {
    const [{ length }] = this.#storage.sql.exec("SELECT total(length(bytes)) AS length FROM paxoskv_log");
    return length;
  }

  /** Joins the rows as it reads them, because a second copy of a full store's log may not fit in memory. */
  read() {
    const expected = this.#countPieces();
    const log = new Uint8Array(this.#measure());
    let [count, offset, isComplete] = [0, 0, true];
    for (const { last, bytes } of this.#storage.sql.exec("SELECT last, bytes FROM paxoskv_log ORDER BY number")) {
      count += 1;
      const piece = new Uint8Array(bytes);
      log.set(piece, offset);
      offset += piece.length;
      isComplete = Boolean(last);
    }
    if (count !== expected) throw damaged(`paxoskv_log has ${count} rows instead of ${expected}`);
    if (!isComplete) throw damaged("the last entry of paxoskv_log is incomplete");
    unshared.add(log);
    return count > 0 ? [log] : [];
  }

  /** @type {(entries: Uint8Array[], replace: boolean) => Promise<void>} */
  write(entries, replace) {
    const { sql } = this.#storage;
    return this.#commit(() => {
      const before = this.#countPieces();
      this.#length = (replace ? 0 : this.#length) + lengthOf(entries);
      if (!replace && this.#extendRow(before, entries)) return;
      let count = replace ? 0 : before;
      if (replace) sql.exec("DELETE FROM paxoskv_log");
      for (const entry of entries) {
        for (let at = 0, last = 0; !last; at += PIECE) {
          last = Number(at + PIECE >= entry.length);
          sql.exec("INSERT INTO paxoskv_log VALUES (?, ?, ?)", ++count, last, entry.subarray(at, at + PIECE));
        }
      }
      if (count !== before) sql.exec("UPDATE paxoskv_store SET pieces = ?", count);
    });
  }

  /**
   * Appends entries to a row if they fit, which leaves the count of rows unchanged.
   *
   * @type {(number: number, entries: Uint8Array[]) => boolean}
   */
  #extendRow(number, entries) {
    if (entries.length === 0) return true;
    const { sql } = this.#storage;
    const longest = SHARED_ROW - lengthOf(entries);
    const [row] = sql.exec("SELECT bytes FROM paxoskv_log WHERE number = ? AND length(bytes) <= ?", number, longest);
    if (!row) return false;
    const bytes = concat([new Uint8Array(row.bytes), ...entries]);
    sql.exec("UPDATE paxoskv_log SET bytes = ? WHERE number = ?", bytes, number);
    return true;
  }

  /**
   * Throws unless this is still the store's latest opening.
   *
   * @returns {number}
   */
  #countPieces() {
    const [head] = this.#storage.sql.exec("SELECT opening, pieces FROM paxoskv_store");
    if (!head) throw damaged("paxoskv_store is empty");
    if (head.opening !== this.#opening) throw takenOver(head.opening, this.#opening);
    return head.pieces;
  }

  /** @param {() => void} change */
  async #commit(change) {
    this.#storage.transactionSync(change);
    // The runtime holds back only what leaves the object. The seat's own proposer must wait for the disk too.
    await this.#storage.sync();
    this.#onLength?.(this.#length);
  }
}
