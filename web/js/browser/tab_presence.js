// `presence`, and the recipients of `broadcast`, among the tabs of one browser, for lite and the full builds.
//
// A member holds a Web Lock whose name has its address and its value. So nothing is written to disk, a busy tab delays
// no list, and the browser removes a tab that crashes. A channel tells watchers of new locks.

import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sizeCheck } from "../common/sizes.js";
import { firstAborted, onAbort } from "../common/waiting.js";
import { locks } from "./lock_manager.js";
import { pack, unpack } from "./presence_values.js";

/** @import { Iteration } from "../types/cluster.js" */
/** @import { ListedMember, Presence } from "../types/presence.js" */
/** @typedef {{ id: string, ended?: Promise<void>, isClosed?: () => boolean }} Address The member's own session. */
/** @typedef {{ lock: string, memberId: string, sequence: number, id: string, value: any }} Entry */

/**
 * @typedef {object} Host An entry's member.
 * @property {string} scope Names the cluster.
 * @property {string} memberId
 * @property {AbortSignal} leaving
 * @property {() => Promise<Address>} address
 * @property {<T>(options: unknown, work: (signal: AbortSignal) => Promise<T>) => Promise<T>} call
 * @property {<T>(options: unknown, items: (signal: AbortSignal) => AsyncGenerator<T>) => Iteration<T>} iterate
 */

/** The longest value, in characters of its JSON. Each query of the origin's Web Locks returns all values. */
const MAX_VALUE = 65_536;

export class TabPresence {
  #host;
  #prefix;
  /** @type {unknown} */
  #value = pack(undefined);
  #sequence = 0;
  /** @type {Address | undefined} Set while the member is registered. */
  #address;
  #release = ignore;
  #isFrozen = false;
  /** @type {Promise<void> | undefined} The next update of the lock, which all calls share until it begins. */
  #next;
  /** @type {Promise<void>} */
  #last = Promise.resolve();

  /** @type {Presence} What callers get. */
  handle = {
    set: async (value, options) => {
      const check = () => sizeCheck("presence value", MAX_VALUE);
      const packed = pack(value, check());
      check()(JSON.stringify(packed));
      await this.#host.call(options, () => ((this.#value = packed), this.#update()));
    },
    list: async (options) => this.#host.call(options, async () => this.#show(await this.#entries())),
    watch: (options) => this.#host.iterate(options, (signal) => this.#lists(signal)),
  };

  /** @param {Host} host */
  constructor(host) {
    this.#host = host;
    this.#prefix = `paxoskv-presence/${JSON.stringify(host.scope)}`;
    globalThis.document?.addEventListener("freeze", () => this.#freeze(), { signal: host.leaving });
    onAbort([host.leaving], () => this.#release());
  }

  /** Makes the member a recipient of broadcasts. */
  register() {
    if (!this.#address) this.#update().catch(ignore);
  }

  /** The other members that are registered and not frozen. */
  async others() {
    return (await this.#entries()).filter(({ memberId }) => memberId !== this.#host.memberId);
  }

  async #freeze() {
    this.#isFrozen = true;
    this.#release();
    await new Promise((resolve) => document.addEventListener("resume", resolve, { once: true }));
    this.#isFrozen = false;
    if (this.#address) this.#update().catch(ignore);
  }

  #update() {
    this.#next ??= this.#last.then(() => ((this.#next = undefined), this.#post()));
    this.#last = this.#next.catch(ignore);
    return this.#next;
  }

  /** Takes the new lock before it releases the old one, so that the member stays listed. */
  async #post() {
    const { address: open, memberId, leaving } = this.#host;
    const address = await open();
    if (address.id !== this.#address?.id) address.ended?.then(() => this.#outlive(address));
    this.#address = address;
    // Without the last item, tabs of 0.1.2 would send this member each broadcast twice.
    const lock = this.#prefix + JSON.stringify([memberId, ++this.#sequence, address.id, this.#value, true]);
    /** @type {() => void} */
    const release = await new Promise((granted, failed) => {
      locks().request(lock, () => /** @type {Promise<void>} */ (new Promise(granted))).catch(failed);
    });
    this.#release();
    this.#release = release;
    if (leaving.aborted || this.#isFrozen || !this.#address) return release();
    const channel = new BroadcastChannel(this.#prefix);
    channel.postMessage(null);
    channel.close();
  }

  /** @param {Address} address One that has ended. Closing it ends `messages`, so nobody would read a broadcast. */
  #outlive(address) {
    if (address.id !== this.#address?.id) return;
    this.#release();
    this.#address = undefined;
    if (!address.isClosed?.() || unpack(this.#value) !== undefined) this.register();
  }

  /** @returns {Promise<Entry[]>} Each member's latest. Watchers hold these locks too for a moment, but shared. */
  async #entries() {
    const { held = [] } = await locks().query();
    const entries = held.flatMap(({ name: lock = "", mode }) => {
      if (mode === "shared" || !lock.startsWith(this.#prefix)) return [];
      const [memberId, sequence, id, value] = JSON.parse(lock.slice(this.#prefix.length));
      return { lock, memberId, sequence, id, value: unpack(value) };
    });
    entries.sort((one, other) => one.memberId.localeCompare(other.memberId) || one.sequence - other.sequence);
    return [...new Map(entries.map((entry) => [entry.memberId, entry])).values()];
  }

  /** @type {(entries: Entry[]) => ListedMember<any>[]} */
  #show(entries) {
    return entries
      .filter(({ value }) => value !== undefined)
      .map(({ id, memberId, value }) => ({ id, memberId, value, isSelf: memberId === this.#host.memberId }));
  }

  /** @param {AbortSignal} over */
  async *#lists(over) {
    const channel = new BroadcastChannel(this.#prefix);
    onAbort([over], () => channel.close());
    for (let shown; !over.aborted; ) {
      const changed = new AbortController();
      const [signal, wake] = [anySignal(over, changed.signal), () => changed.abort()];
      channel.onmessage = wake;
      const entries = await this.#entries();
      for (const { lock } of entries) locks().request(lock, { mode: "shared", signal }, wake).catch(ignore);
      const members = this.#show(entries);
      const version = JSON.stringify(members.map(({ id, value }) => [id, pack(value)]));
      if (version !== shown) yield members;
      shown = version;
      await firstAborted(signal);
    }
  }
}
