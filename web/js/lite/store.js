// The IndexedDB store of "paxoskv/lite". It reconnects when the browser drops the connection, as Safari does while the
// device sleeps, and leaves no transaction open while the page is frozen, which would block all other tabs.

import { createIfMissing } from "../browser/creation.js";
import { endsLocks } from "../browser/lock_manager.js";
import { accessLost, closeIfDropped, isStall, unlessCutOff, unlessStalled } from "../browser/stall.js";
import { PaxosError, dataCleared, ignore, invalid } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sleep } from "../common/sleep.js";
import { onAbort, unlessAborted } from "../common/waiting.js";

/** @typedef {import("./mutable.js").Stored | undefined} Stored */

const STORE = "keys";
const ATTEMPTS = 4;
/** The pause between rounds of attempts to replace a connection that the browser has closed, in milliseconds. */
const RECONNECT = 200;
/** How long a failure waits to be explained by a clearing, in milliseconds. */
const CLEARING = 5_000;

/** @param {unknown} error */
const failed = (error) => new PaxosError("Storage", `the store failed: ${error}`);

/** @type {WeakSet<IDBDatabase>} The connections that the browser has closed. */
const closed = new WeakSet();

/** @param {IDBOpenDBRequest} request */
function make({ result }) {
  result.createObjectStore(STORE);
  // It stays empty. Its name distinguishes this database from a deleted one.
  result.createObjectStore(crypto.randomUUID());
}

/** @param {IDBTransaction} transaction */
function abort(transaction) {
  try {
    transaction.abort();
  } catch {
    // The browser has aborted it already.
  }
}

export class Store {
  #tab;
  /** @type {Promise<IDBDatabase> | undefined} */
  #connection;
  /** @type {Promise<IDBDatabase> | undefined} The same, unless it stalls. */
  #opened;
  /** @type {string | undefined} The names of the object stores, which identify the database. */
  identity;

  /** @param {import("./lite_tab.js").Tab} tab */
  constructor(tab) {
    this.#tab = tab;
    tab.over.addEventListener("abort", () => this.#close());
    onAbort([tab.over], onAbort([accessLost()], (/** @type {unknown} */ reason) => tab.leave(reason)));
  }

  /** Connects, unless it is connected. The tab leaves if its database was deleted, because tokens restart then. */
  open() {
    return (this.#opened ??= unlessCutOff((this.#connection = this.#connect())).catch((error) => {
      throw isStall(error) ? Object.assign(failed(error), { cause: error }) : error;
    }));
  }

  /** @returns {Promise<IDBDatabase>} */
  async #connect() {
    // A tab that reconnects may hold locks, so nothing may delay its noticing a clearing.
    if (!this.identity) {
      await createIfMissing(this.#tab.scope, undefined, make).catch((error) => Promise.reject(failed(error)));
    }
    return new Promise((resolve, reject) => {
      const request = indexedDB.open(this.#tab.scope);
      const leave = () => this.#tab.leave(dataCleared("the site's data was deleted"));
      request.onerror = () => reject(failed(request.error));
      request.onupgradeneeded = () => make(request);
      request.onsuccess = () => {
        const identity = String([...request.result.objectStoreNames]);
        if (identity !== (this.identity ??= identity)) leave();
        request.result.onversionchange = leave;
        request.result.onclose = (event) => {
          closed.add(request.result);
          if (endsLocks(event)) this.#tab.interrupt();
          this.#reconnect().catch(ignore);
        };
        resolve(request.result);
      };
    });
  }

  /** Any read reconnects, and so finds out whether the data is still there. Reads fail during a clearing. */
  async #reconnect(until = this.#tab.over) {
    while (!(await this.#transact(STORE).catch(ignore))) await sleep(RECONNECT, until);
  }

  #close() {
    this.#connection?.then((database) => database.close()).catch(ignore);
    this.#connection = this.#opened = undefined;
  }

  /**
   * Reads a record, and replaces it with the result of `next`, if there is one. Resolves once that is durable.
   *
   * @param {IDBValidKey} id
   * @param {(record: Stored) => Stored} [next]
   * @returns {Promise<{ record: Stored, changed: boolean }>}
   */
  async transact(id, next) {
    try {
      return await this.#transact(id, next);
    } catch (error) {
      const failure = error instanceof PaxosError ? error : failed(error);
      if (failure.code === "Storage" && Object(error).name !== "QuotaExceededError") {
        // A clearing aborts transactions before the tab notices it. With `rejoin`, only that lets callers go on.
        const late = anySignal(this.#tab.over, AbortSignal.timeout(CLEARING));
        await unlessAborted(this.#reconnect(late), late).catch(ignore);
        this.#tab.over.throwIfAborted();
      }
      throw failure;
    }
  }

  /**
   * @param {IDBValidKey} id
   * @param {(record: Stored) => Stored} [next]
   */
  async #transact(id, next) {
    for (let attempt = 1; ; attempt += 1) {
      await this.#tab.resumed;
      this.#tab.over.throwIfAborted();
      const reading = new AbortController();
      try {
        const database = await this.open();
        return await unlessStalled(this.#attempt(database, id, next, reading), () => closed.has(database));
      } catch (error) {
        // A write may have been committed before the connection was lost, so only reads are repeated.
        const isFinal = reading.signal.aborted || attempt === ATTEMPTS;
        const hasStalled = isStall(error) || isStall(Object(error).cause);
        if (hasStalled || !isFinal) this.#close();
        // Only an open connection notices a clearing.
        if (hasStalled && !this.#tab.over.aborted) this.open().catch(ignore);
        if (hasStalled || isFinal) throw error;
      } finally {
        reading.abort();
      }
      await sleep(attempt * 100);
    }
  }

  /**
   * @param {IDBDatabase} database
   * @param {IDBValidKey} id
   * @param {((record: Stored) => Stored) | undefined} next
   * @param {AbortController} reading Aborted once the record has been read, or the caller has given up.
   */
  #attempt(database, id, next, reading) {
    return new Promise((resolve, reject) => {
      this.#tab.frozen.throwIfAborted();
      const transaction = database.transaction(STORE, next ? "readwrite" : "readonly", { durability: "strict" });
      const request = transaction.objectStore(STORE).get(id);
      closeIfDropped(database, transaction);
      // A read needs nothing more from this page, so it ends even if the page blocks now.
      if (!next) transaction.commit();
      else this.#tab.frozen.addEventListener("abort", () => abort(transaction), { signal: reading.signal });
      // Firefox completes a committed transaction even if its write failed.
      transaction.onabort = transaction.onerror = ({ target }) => reject(/** @type {IDBRequest} */ (target).error);
      // Chromium reads a large value from a file, and may deliver it after a committed transaction has completed.
      const ended = new Promise((end) => ["complete", "abort"].map((type) => transaction.addEventListener(type, end)));
      request.onsuccess = () => {
        if (reading.signal.aborted) return;
        reading.abort();
        // Other tabs would not be notified of the change.
        if (this.#tab.over.aborted) return reject(this.#tab.over.reason);
        const record = next?.(request.result);
        if (!record) {
          // The caller may show a dialog, during which an open transaction would block all other tabs.
          transaction.onabort = null;
          ended.then(() => resolve({ record: request.result, changed: false }));
          return next && transaction.commit();
        }
        try {
          transaction.objectStore(STORE).put(record, id);
        } catch (error) {
          return reject(invalid(`value: ${error}`));
        }
        transaction.oncomplete = () => resolve({ record, changed: true });
        transaction.commit();
        // Other tabs read after this transaction, and this one may be closed before it completes.
        this.#tab.say({ changed: id });
      };
    });
  }
}
