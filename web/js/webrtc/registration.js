// A member's presence key. It is named after the member's session and attached to it, so each new session needs one.

import { clock } from "../common/clock.js";
import { ignore, messageOf } from "../common/errors.js";
import { Changes, unlessAborted } from "../common/waiting.js";
import { warn } from "../common/warn.js";
import { tabOf } from "../member/cluster.js";
import { ownSession } from "../member/session.js";

/** @import { Cluster } from "../member/cluster.js" */

export const BUCKET = "paxoskv.presence";

/** These writes run in the background, so `defaultTimeout` does not apply. */
const OPTIONS = { bucket: BUCKET, timeout: Infinity };

/** Ends the name of a second key, which holds `[memberId, joinedAt]`. */
export const TAG = "+";

/** The first and the longest pause after a failed write, in milliseconds. */
const [FIRST_PAUSE, LONGEST_PAUSE] = [50, 5000];
const TRANSIENT = ["LeaseEnded", "Timeout", "NoQuorum", "Overloaded"];

/** A value to store. Calls that come before its write begins share it, and the last value wins. */
class Write {
  /** @type {unknown} */
  value;
  /** @type {(outcome?: Promise<void>) => void} */
  settle = ignore;

  /** @param {AbortSignal} leaving */
  constructor(leaving) {
    /** @type {Promise<void>} */
    this.done = unlessAborted(new Promise((resolve) => (this.settle = resolve)), leaving);
  }
}

export class Registration {
  #cluster;
  #leaving;
  #tag;
  #changes = new Changes();
  /** @type {import("../types/cluster.js").Chosen | undefined} The result of the last write. */
  #entry;
  #isRunning = false;
  /** @type {unknown} The last value that was stored. With `undefined`, the member only receives broadcasts. */
  #value;
  /** @type {Write | undefined} */
  #next;
  /** @type {{ id: string, ended: Promise<void> } | undefined} The session that has the key, until it ends. */
  #session;
  /** @type {{ isClosed?: boolean } | undefined} The tab's record of the session that was used last. */
  #own;

  /**
   * @param {Cluster} cluster
   * @param {AbortSignal} leaving
   * @param {string} [memberId]
   */
  constructor(cluster, leaving, memberId) {
    this.#tag = memberId && [memberId, Date.now()];
    this.#cluster = cluster;
    this.#leaving = leaving;
  }

  /** Keeps the member registered until it leaves or, if it has no value, until it closes its session. */
  start() {
    if (this.#own?.isClosed) this.#own = undefined;
    if (!this.#isRunning) this.#run().catch(ignore);
    this.#isRunning = true;
    this.#changes.notify();
  }

  /** @param {unknown} value Resolves once this value or a later one is stored. */
  set(value) {
    const write = (this.#next ??= new Write(this.#leaving));
    write.value = value;
    this.start();
    return write.done;
  }

  async #run() {
    // Closing the session ends the loops of `messages`, so nobody would read a broadcast.
    const isWanted = () => this.#value !== undefined || !this.#own?.isClosed;
    for (let pause = FIRST_PAUSE; !this.#leaving.aborted; ) {
      await this.#changes.until(() => this.#next || (!this.#session && isWanted()), this.#leaving);
      const write = this.#next;
      this.#next = undefined;
      try {
        await this.#store(write ? write.value : this.#value);
        write?.settle();
        pause = FIRST_PAUSE;
      } catch (error) {
        this.#leaving.throwIfAborted();
        this.#failed(write, error);
        await clock.sleep(pause, this.#leaving);
        pause = Math.min(2 * pause, LONGEST_PAUSE);
      }
    }
  }

  /** @param {unknown} value */
  async #store(value) {
    const session = await ownSession(tabOf(this.#cluster));
    this.#own = tabOf(this.#cluster).sessions.get(session.id);
    if (this.#tag && this.#session !== session) await this.#storeTag(session);
    // Unlike a set, a swap whose outcome is unknown cannot overwrite a later value. `update` cannot store `undefined`.
    let entry = this.#session === session ? this.#entry : undefined;
    do {
      entry = await (entry
        ? this.#cluster.swap(session.id, entry, value, OPTIONS)
        : this.#cluster.put(session.id, value, { ...OPTIONS, session, mutable: true }));
    } while (!entry?.won);
    [this.#entry, this.#value] = [entry, value];
    if (this.#session === session) return;
    this.#session = session;
    session.ended.then(() => {
      if (this.#session === session) this.#session = undefined;
      this.#changes.notify();
    });
  }

  /** @param {{ id: string }} session */
  async #storeTag(session) {
    await this.#cluster.put(session.id + TAG, this.#tag, { ...OPTIONS, session }).catch((error) => {
      if (error?.code !== "TooLarge") throw error;
      warn("presence cannot list this member's memberId: raise the room's maxKey and maxValue");
    });
  }

  /** @type {(write: Write | undefined, error: unknown) => void} */
  #failed(write, error) {
    if (!TRANSIENT.includes(Object(error).code)) {
      if (write) write.settle(Promise.reject(error));
      else warn(`cannot register this member's presence, and will keep trying: ${messageOf(error)}`);
    } else if (this.#next) write?.settle(this.#next.done);
    else this.#next = write;
  }
}
