// Each tab tells its family's lobby about its state. That needs neither a quorum nor a node in the same room.

import { randomHex } from "../browser/channel.js";
import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { onAbort } from "../common/waiting.js";
import { depthOf, derive, seal, unseal } from "./family.js";
import { MAX_TABS, lobbyAtRelay, lobbyOnBus } from "./lobby.js";
import { readTicket } from "./ticket.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Recovered } from "../webrtc.js" */
/** @import { Lobby, Receive, Send } from "./lobby.js" */
/** @import { Transports } from "./network.js" */
/** @import { Ticket } from "./ticket.js" */

/**
 * @typedef {object} State
 * @property {boolean} hasQuorum
 * @property {boolean} hasCopy
 * @property {string | undefined} bid Set while the tab wants to recover its room. The lowest bid wins.
 * @property {Recovered | undefined} recovered
 */

/** @typedef {State & { ticket: Ticket, sequence: number, receivedAt: number }} Notice */

/** The shortest and the longest interval at which a tab connects, or asks for notices, in milliseconds. */
const [OFTEN, RARELY] = [1_000, 30_000];

/** How long a notice counts, in milliseconds. Those that decide a recovery are repeated `OFTEN`. */
const LIFETIME = 5_000;

/** In bytes. */
const MAX_NOTICE = 8192;

export class Notices {
  id = randomHex(8);
  /** Whether the tabs in the lobby have answered once, or the lobby has failed. */
  hasLooked = false;
  /** @type {Map<string, Notice>} The other tabs' latest, by their `id`. */
  #received = new Map();
  #sequence = 0;
  #tab;
  #leaving;
  #room;
  #owner;

  /**
   * @param {Tab} tab
   * @param {{ ticket: Ticket, options: Record<string, any>, transports: Transports }} room
   * @param {{ state(): State, changed(): void }} owner
   */
  constructor(tab, room, owner) {
    this.#tab = tab;
    // Node warns about a signal with more than ten listeners.
    this.#leaving = anySignal(tab.leaving);
    this.#room = room;
    this.#owner = owner;
    onAbort([this.#leaving], () => clock.clear(this.#expire));
  }

  get all() {
    return [...this.#received.values()];
  }

  /** A room that works and was never recovered only looks in, so that it takes no second room at the relay. */
  get #stays() {
    const { hasQuorum, bid } = this.#owner.state();
    return Boolean(!hasQuorum || bid || depthOf(this.#room.ticket) > 0 || this.#room.options.signalling);
  }

  /** Rejects when the tab leaves. */
  async run() {
    const tab = this.#tab;
    for (let pause = OFTEN; ; pause = Math.min(2 * pause, RARELY)) {
      // At a relay that is nearly full, the room itself comes first.
      await tab.changes.until(() => this.#room.transports.view().signalling === "connected", this.#leaving);
      const visit = new AbortController();
      const unlisten = onAbort([this.#leaving], () => visit.abort());
      const lobby = await this.#connect(visit).catch(ignore);
      if (lobby) {
        await this.#look(lobby, visit.signal);
        await this.#stay(lobby, visit.signal);
        pause = OFTEN;
      }
      visit.abort();
      unlisten();
      this.#looked();
      await clock.sleep(OFTEN, this.#leaving);
      await this.#wait(pause - OFTEN, () => this.#owner.state().bid, this.#leaving);
      await this.#wait(RARELY - pause, () => this.#stays, this.#leaving);
    }
  }

  /** @param {AbortController} visit */
  async #connect(visit) {
    const { ticket, options } = this.#room;
    /** @type {Receive} */
    const receive = (message, reply) => void this.#receive(message, reply).catch(ignore);
    if (options.signalling) return lobbyOnBus(options.signalling, receive, visit);
    return lobbyAtRelay(options.relay, await derive(ticket, "lobby"), receive, visit);
  }

  /** @type {(lobby: Lobby, signal: AbortSignal) => Promise<void>} */
  async #look({ send, others }, signal) {
    await this.#post(send, true);
    await this.#wait(LIFETIME, () => this.#received.size >= others || this.#owner.state().bid, signal);
    this.#looked();
  }

  #looked() {
    this.hasLooked = true;
    this.#tab.changes.notify();
  }

  /** @type {(lobby: Lobby, signal: AbortSignal) => Promise<void>} Repeats, because a bus may lose messages. */
  async #stay({ send }, signal) {
    const version = () => JSON.stringify(this.#owner.state());
    for (let pause = OFTEN; !signal.aborted && this.#stays; pause = Math.min(2 * pause, RARELY)) {
      const posted = version();
      await this.#post(send, true);
      await this.#wait(this.#owner.state().bid ? OFTEN : pause, () => version() !== posted, signal);
    }
  }

  /** @type {(time: number, isOver: () => unknown, signal: AbortSignal) => Promise<unknown>} */
  #wait(time, isOver, signal) {
    const wait = (/** @type {AbortSignal} */ late) => this.#tab.changes.until(isOver, signal, late);
    return clock.within(time, ignore, wait).catch(ignore);
  }

  /** @type {(send: Send, asks: boolean) => Promise<void>} */
  async #post(send, asks) {
    const { ticket } = this.#room;
    const notice = { ...this.#owner.state(), id: this.id, sequence: ++this.#sequence, ticket: ticket.text, asks };
    const message = await seal(ticket, notice);
    if (!this.#leaving.aborted) send(message);
  }

  /** @type {(message: Uint8Array, reply: Send) => Promise<void>} */
  async #receive(message, reply) {
    if (message.length > MAX_NOTICE) return;
    const { id, asks, ...notice } = await unseal(this.#room.ticket, message);
    const own = this.#room.ticket;
    const ticket = notice.ticket === own.text ? own : await readTicket(notice.ticket);
    const known = this.#received.get(id);
    const isNews = known ? notice.sequence > known.sequence : this.#received.size < MAX_TABS;
    if (id === this.id || !isNews || this.#leaving.aborted) return;
    this.#received.set(id, { ...notice, ticket, receivedAt: performance.now() });
    this.#expire();
    // A reply on a bus reaches everybody, and a tab of the same room needs one only to recover.
    if (asks && (!this.#room.options.signalling || notice.bid || ticket !== own)) await this.#post(reply, false);
  }

  #expire = () => {
    const now = performance.now();
    for (const [id, { receivedAt }] of this.#received) if (receivedAt + LIFETIME <= now) this.#received.delete(id);
    if (this.#received.size > 0) clock.set(this.#expire, now + OFTEN);
    this.#owner.changed();
  };
}
