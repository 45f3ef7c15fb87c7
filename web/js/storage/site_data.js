// Notices that the site's data was cleared.
//
// The browser then closes every database, but so does Safari while the device sleeps. To tell the two apart, each tab
// keeps open a database that holds a random ID, and compares the ID after reopening it. The seats' stores cannot serve
// for this: a tab may have no seat, and another tab may already have filled them with a new cluster.

import { randomHex } from "../browser/channel.js";
import { CLOSED, DELETED, Database, result } from "../browser/database.js";
import { endsLocks } from "../browser/lock_manager.js";
import { onFreeze } from "../browser/page.js";
import { accessLost } from "../browser/stall.js";
import { clock } from "../common/clock.js";
import { dataCleared, ignore } from "../common/errors.js";
import { onAbort, unlessAborted } from "../common/waiting.js";

/** Opening fails while the browser is clearing. A check retries at this interval and for this long, in milliseconds. */
const RETRY = 50;
const TIMEOUT = 5_000;

export const dataDeleted = () => dataCleared("storage failed: this site's data was deleted; join again");

/** @param {IDBDatabase} database */
const make = (database) => database.createObjectStore("meta").put(randomHex(16), "id");

export class SiteData {
  /** @type {Promise<void> | undefined} Set while the data may be gone. Rejects, and stays set, if it is. */
  doubt;

  #tab;
  /** @type {Database | undefined} */
  #database;
  /** @type {string | undefined} */
  #id;

  /** @param {import("../member/tab.js").Tab} tab */
  constructor(tab) {
    this.#tab = tab;
    onAbort([tab.leaving], () => this.#database?.close());
    onAbort([tab.leaving], onAbort([accessLost()], (/** @type {unknown} */ reason) => tab.leave(reason)));
    // A frozen page's connection would block a deletion.
    onFreeze((/** @type {boolean} */ isFrozen) => (isFrozen ? this.#database?.close() : this.check()), tab.leaving);
  }

  get id() {
    return this.#id;
  }

  /** Reads the ID for the first time. If IndexedDB does not work, the seats report that. */
  async open() {
    const read = () => unlessAborted(this.#read(), this.#tab.leaving).catch(() => undefined);
    this.#id = await read();
    // Without an ID, this member would miss the next clearing.
    if (this.#database?.end === CLOSED) this.#id = await read();
  }

  /** Makes the tab leave if the data is gone. Never rejects. */
  async check() {
    if (this.#id === undefined) return this.open();
    this.doubt ??= clock.within(TIMEOUT, ignore, this.#isGone.bind(this)).then((isGone) => {
      if (!isGone) return void (this.doubt = undefined);
      this.#tab.leave(dataDeleted());
      throw this.#tab.leaving.reason;
    });
    await this.doubt.catch(ignore);
  }

  /** @param {AbortSignal} late */
  async #isGone(late) {
    while (this.#database?.end !== DELETED) {
      if (late.aborted || this.#tab.isFrozen || this.#tab.leaving.aborted) return false;
      const id = await unlessAborted(this.#read(), late, this.#tab.leaving).catch(ignore);
      if (id && !this.#database?.end) return id !== this.#id;
      await clock.sleep(RETRY, late);
    }
    return true;
  }

  /** @returns {Promise<string>} */
  async #read() {
    this.#tab.leaving.throwIfAborted();
    const open = this.#database?.end ? undefined : this.#database;
    const database = (this.#database = open ?? new Database());
    database.onend = (/** @type {Event | undefined} */ event) => {
      const { plan, holdings } = this.#tab;
      if (plan.queues && event && endsLocks(event)) holdings.forEach((owner) => owner.lose("stored"));
      if (this.#id) this.check();
    };
    try {
      if (!open) await database.open(`paxoskv/${this.#tab.plan.name}/site`, 1, make);
      const read = (/** @type {{ meta: IDBObjectStore }} */ { meta }) => result(meta.get("id"));
      return await database.transact("readonly", read);
    } catch (error) {
      database.close();
      throw error;
    }
  }
}
