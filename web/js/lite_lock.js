// A Web Lock that a tab has, or waits for, for "paxoskv/lite".

import { PaxosError, aborted, sleep } from "./lite_tab.js";

/** While others wait for a lock, its holder is asked whether it is there. It loses the lock when it has not answered so often. */
const PINGS = 6;
const PING_EVERY = 10_000;

export class Hold {
  #tab;
  #scope;
  #name;
  #lost = new AbortController();
  #freed = new AbortController();
  /** Aborted when another tab has taken the lock, or this tab has left. */
  lost = this.#lost.signal;
  /** Aborted when the lock is lost, or free. */
  ended = AbortSignal.any([this.lost, this.#freed.signal]);

  constructor(tab, scope, name) {
    [this.#tab, this.#scope, this.#name] = [tab, scope, name];
  }

  get isFree() {
    return this.#freed.signal.aborted;
  }

  free() {
    this.#freed.abort();
  }

  /** Resolves to whether this tab has the lock. From a tab that hangs it is taken by force. */
  async take(how, over) {
    const has = how.ifAvailable || how.steal ? await this.#request(how) : await this.#wait(how, over);
    if (has) {
      this.#answer();
    }
    return has;
  }

  /** Answers pings while this tab has the lock. A frozen tab still gets what others say, but not what comes through its own ports. */
  #answer() {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => this.#tab.say({ pong: this.#name });
    this.#tab.on(({ ping }) => void (ping === this.#name && port2.postMessage(null)), this.ended);
    this.ended.addEventListener("abort", () => port1.close());
    port2.postMessage(null);
  }

  async #wait(how, over) {
    const [waited, hangs] = [new AbortController(), new AbortController()];
    this.#mind(hangs, waited.signal);
    try {
      return await this.#request({ ...how, signal: AbortSignal.any([over, hangs.signal]) });
    } catch (error) {
      if (!hangs.signal.aborted) throw error;
      return this.#request({ steal: true });
    } finally {
      waited.abort();
    }
  }

  #request(how) {
    return new Promise((resolve, reject) => {
      let has = false;
      const lose = () => this.#lost.abort(new PaxosError("LeaseEnded", "another tab took over, or this tab has left"));
      const hold = (lock) => {
        has = lock !== null;
        resolve(has);
        const freed = this.#freed.signal;
        return has && Promise.race([aborted(freed), aborted(this.#tab.over, freed).then(lose)]);
      };
      navigator.locks.request(`${this.#scope}/${this.#name}`, how, hold).catch((error) => (has ? lose() : reject(error)));
    });
  }

  /** Aborts `hangs` when the holder does not answer. */
  async #mind(hangs, waited) {
    let missed = 0;
    this.#tab.on(({ pong }) => void (pong === this.#name && (missed = 0)), waited);
    while (!waited.aborted) {
      const turn = new AbortController();
      missed += 1;
      this.#tab.say({ ping: this.#name });
      await Promise.race([sleep(PING_EVERY, turn.signal), aborted(waited, turn.signal)]);
      turn.abort();
      if (missed < PINGS || waited.aborted) continue;
      // One tab at a time takes it, and has it when the others ask again.
      const take = (lock) => lock && missed >= PINGS && !waited.aborted && (hangs.abort(), sleep(1_000));
      await navigator.locks.request(`${this.#scope}/thief/${this.#name}`, { ifAvailable: true }, take);
    }
  }
}
