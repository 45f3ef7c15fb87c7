// A Web Lock that a tab has, or waits for, for "paxoskv/lite".

import { locks } from "../browser/lock_manager.js";
import { PaxosError, ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sleep } from "../common/sleep.js";
import { firstAborted as aborted, onAbort } from "../common/waiting.js";
import { probe } from "./lite_tab.js";
import { freeUnreadGrants } from "./unread_grants.js";

/** While others wait for a lock, its holder is asked whether it is there. It loses the lock when it has not answered so often. */
const PINGS = 6;
const PING_EVERY = 10_000;
/** How long the holder of a stolen lock gets to end its own session, in milliseconds. */
const GRACE = 200;

export class Hold {
  #tab;
  #name;
  #what;
  /** Ends the ids of all sessions of this lock. It has no slash, at which every release cuts an id off. */
  #suffix;
  #released;
  #lost = new AbortController();
  #freed = new AbortController();
  /** Aborted when another tab has taken the lock, or this tab is frozen or has left. */
  lost = this.#lost.signal;
  /** Aborted when the lock is lost, or free. */
  ended = anySignal(this.lost, this.#freed.signal);

  constructor(tab, name, what) {
    this.#tab = tab;
    this.#name = name;
    this.#what = what;
    this.#suffix = `:${encodeURIComponent(JSON.stringify(name))}`;
    /** It has a presence lock, as a tab has, so tabs of every release see it end. */
    this.session = tab.id + crypto.randomUUID() + this.#suffix;
    aborted(this.ended).then(onAbort([tab.over, tab.frozen], () => this.#lose()));
  }

  #lose() {
    const why = "another tab took over, or this tab was frozen or has left";
    this.#lost.abort(new PaxosError("LeaseEnded", `${this.#what}: ${why}`));
  }

  /** Resolves once the session has ended and the lock is free. */
  async free() {
    this.#freed.abort();
    await this.#released;
  }

  /** Resolves to whether this tab has the lock. From a tab that hangs it is taken by force. */
  async take(how, over) {
    const settled = new AbortController();
    freeUnreadGrants(this.#tab, this.#name, this.#suffix, settled.signal);
    const taking = how.steal ? this.#steal() : how.ifAvailable ? this.#request(how) : this.#wait(how, over);
    const has = await taking.finally(() => settled.abort());
    if (has) {
      this.#answer();
    }
    return has;
  }

  /** Takes the lock by force, and ends the sessions of its holders, which may hang. */
  async #steal() {
    await this.#request({ steal: true });
    const { held } = await locks().query();
    for (const { name } of held) {
      this.lost.throwIfAborted();
      if (name.startsWith(this.#tab.presence("")) && name.endsWith(this.#suffix) && !name.endsWith(this.session)) {
        const end = () => probe(name, { mode: "exclusive", steal: true });
        await probe(name, { signal: AbortSignal.timeout(GRACE) }).catch(end);
      }
    }
    return true;
  }

  /** Answers pings while this tab has the lock. A frozen tab still gets what others say, but not what comes through its own ports. */
  #answer() {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => this.#tab.say({ pong: this.#name });
    this.#tab.on(({ ping }) => void (ping === this.#name && port2.postMessage(null)), this.ended);
    aborted(this.ended).then(() => port1.close());
    port2.postMessage(null);
  }

  async #wait(how, over) {
    const [waited, hangs] = [new AbortController(), new AbortController()];
    this.#mind(hangs, waited.signal);
    try {
      return await this.#request({ ...how, signal: anySignal(over, hangs.signal, this.lost) });
    } catch (error) {
      if (!hangs.signal.aborted) throw error;
      return this.#steal();
    } finally {
      waited.abort();
    }
  }

  #request(how) {
    return new Promise((resolve, reject) => {
      let has = false;
      const hold = (lock) => {
        has = lock !== null;
        if (!has) return resolve(false);
        // Nested, so that the session ends before the next holder starts.
        const keep = () => (resolve(true), aborted(this.ended));
        return locks().request(this.#tab.presence(this.session), { signal: this.ended }, keep);
      };
      this.#released = locks().request(`${this.#tab.scope}/${this.#name}`, how, hold).catch((error) => {
        if (has) this.#lose();
        reject(this.lost.reason ?? error);
      });
    });
  }

  /** Aborts `hangs` when the holder does not answer. */
  async #mind(hangs, waited) {
    let missed = 0;
    this.#tab.on(({ pong }) => void (pong === this.#name && (missed = 0)), waited);
    while (!waited.aborted) {
      missed += 1;
      this.#tab.say({ ping: this.#name });
      await sleep(PING_EVERY, waited).catch(ignore);
      if (missed < PINGS || waited.aborted) continue;
      // One tab at a time takes it, and has it when the others ask again.
      const take = (lock) => lock && missed >= PINGS && !waited.aborted && (hangs.abort(), sleep(1_000));
      await locks().request(`${this.#tab.scope}/thief/${this.#name}`, { ifAvailable: true }, take);
    }
  }
}
