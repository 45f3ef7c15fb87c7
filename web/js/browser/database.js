// Databases and transactions of IndexedDB, as promises.

import { describe, ignore, lacks } from "../common/errors.js";
import { createIfMissing } from "./creation.js";
import { closeIfDropped, isStall, unlessCutOff, unlessStalled } from "./stall.js";

/** Why a database cannot be used any more. Safari closes databases while the device sleeps; all browsers do when the site's data are deleted. */
export const DELETED = "it was deleted";
export const CLOSED = "the browser closed it";
export const NEWER = "a newer release took it over";

/** An error of the browser, with what to do about it. */
function failed(error) {
  const advice = {
    QuotaExceededError: "storage is full (QuotaExceededError): free disk space or clear other sites' data",
    VersionError: "it was written by a newer release (VersionError): reload the page",
  };
  if (!error) return new Error("the browser's database aborted a transaction");
  return new Error(`the browser's database failed: ${advice[error.name] ?? describe(error)}`, { cause: error });
}

/** Whether an error of a `Database` means that storage is full. */
export const isFull = (error) => error?.cause?.name === "QuotaExceededError";

/** Chromium fails a `getAll` with this just before it reports why the transaction was aborted. */
const precedesAbort = (error) => error?.name === "InvalidStateError" && /backend aborted/i.test(error.message);

/** The answer to a request. */
export function result(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** The connection that a request opens. One that comes too late is closed, or it would block other tabs. */
export function opened(request) {
  const opening = result(request);
  return unlessCutOff(opening).catch((error) => {
    if (isStall(error)) opening.then((database) => database.close(), ignore);
    throw error;
  });
}

export class Database {
  /** Why it is not open any more, if it is not. */
  end;
  /** Is called when the browser or another tab has closed it, with the browser's `close` event. */
  onend;

  #database;
  #durability;
  #transactions = new Set();
  /** Whether the browser has closed it, even after this tab began to. */
  #isSevered = false;

  /** @param {IDBTransactionDurability} durability Whether a transaction is complete only once it is on the disk. */
  constructor(durability = "strict") {
    this.#durability = durability;
  }

  /** Opens it. `make` adds what a new or older database lacks. */
  async open(name, version, make) {
    let upgrade;
    try {
      if (!globalThis.indexedDB) throw new DOMException(lacks("IndexedDB"), "NotSupportedError");
      const fill = ({ result, transaction }) => make(result, (upgrade = transaction));
      await createIfMissing(name, version, fill);
      const request = indexedDB.open(name, version);
      request.onblocked = () => console.warn("paxoskv: a hung tab of an older release blocks the database: reload or close it");
      request.onupgradeneeded = () => fill(request);
      this.#database = await opened(request);
    } catch (error) {
      if (error?.name === "VersionError") this.end ??= NEWER;
      throw failed(upgrade?.error ?? error);
    }
    // To delete the database, or to open it in a newer version, waits until it is closed here.
    this.#database.onversionchange = ({ newVersion }) => this.#lose(newVersion === null ? DELETED : NEWER);
    this.#database.onclose = (event) => ((this.#isSevered = true), this.#lose(CLOSED, event));
    if (this.end) this.#database.close();
    return this;
  }

  get version() {
    return this.#database.version;
  }

  #lose(why, event) {
    if (this.end) return;
    this.end = why;
    this.onend?.(event);
    this.close();
  }

  /** Closes it. A transaction that still has requests to make is aborted, since it would hold up other tabs. */
  close(why = "this tab closed it") {
    this.end ??= why;
    this.#transactions.forEach(abort);
    this.#database?.close();
  }

  /**
   * Does some work in a transaction, and resolves to its result once that is complete. `work` gets the object stores by their names, and
   * `commit`, which says that no more requests come. Otherwise the browser waits until the last one is answered here.
   * The mode "delete" is "readwrite" without puts.
   */
  async transact(mode, work, durability = this.#durability) {
    if (this.end) throw new Error(`the browser's database is closed: ${this.end}`);
    let transaction;
    try {
      const names = [...this.#database.objectStoreNames];
      transaction = this.#database.transaction(names, mode === "delete" ? "readwrite" : mode, { durability });
      // After a quota error, Firefox uses the next transaction to reclaim space, and refuses puts in it.
      if (transaction.mode === "cleanup" && mode !== "delete") {
        transaction.objectStore(names[0]).get(0);
        transaction = this.#database.transaction(names, mode, { durability });
      }
      this.#transactions.add(transaction);
      closeIfDropped(this.#database, transaction);
      const done = completion(transaction);
      const stores = Object.fromEntries(names.map((name) => [name, transaction.objectStore(name)]));
      const working = Promise.resolve(work(stores, () => transaction.commit?.())).catch(async (error) => {
        if (precedesAbort(error)) await done;
        throw error;
      });
      const isClosed = () => this.#isSevered || this.end === CLOSED;
      // After a write that exceeds the quota, Chromium may abort without ever answering the requests that follow.
      const [outcome] = await unlessStalled(Promise.all([working, done]), isClosed);
      return outcome;
    } catch (error) {
      abort(transaction);
      // Safari can lose a connection without a `close` event.
      const isLost = error?.name === "UnknownError" && /connection/i.test(error.message);
      if (isLost || (!transaction && error?.name === "InvalidStateError")) this.#lose(CLOSED);
      // The requests of an aborted transaction do not report the cause.
      if (transaction?.error?.name === "QuotaExceededError") throw failed(transaction.error);
      throw error instanceof Error && error.name === "Error" ? error : failed(error);
    } finally {
      this.#transactions.delete(transaction);
    }
  }
}

function completion(transaction) {
  const done = new Promise((resolve, reject) => {
    // Firefox completes a transaction that was committed, though a request has failed. So an error counts, whatever follows.
    transaction.onerror = (event) => {
      const { target } = event;
      // By default, this error would abort the transaction and replace the cause.
      if (precedesAbort(target.error)) event.preventDefault();
      transaction.onerror = null;
      transaction.oncomplete = transaction.onabort = () => reject(target.error);
    };
    transaction.onabort = () => reject(transaction.error);
    transaction.oncomplete = resolve;
  });
  done.catch(ignore);
  return done;
}

function abort(transaction) {
  try {
    transaction?.abort();
  } catch {
    // It has ended already.
  }
}
