// Finds the room that has replaced this one, and elects one of the tabs that want to recover it.
//
// The election is not consensus, which would need the quorum that is missing. If it fails, there are two new rooms
// until their members meet in the lobby, and one of the two then has a successor.

import { clock } from "../common/clock.js";
import { ignore, messageOf } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { warn } from "../common/warn.js";
import { addBookmark, readBookmarks } from "./bookmarks.js";
import { depthOf, recoveredAt, replaces } from "./family.js";
import { Notices } from "./notices.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Recovered, Successor } from "../webrtc.js" */
/** @import { Transports } from "./network.js" */
/** @import { Seating } from "./seating.js" */
/** @import { Ticket } from "./ticket.js" */

/** How long a call waits to learn whether there is a successor, in milliseconds. */
const LOOKING = 2_000;

/** The first character of a bid. A seat has the latest data, and a tab without the store cannot recover at all. */
const BID = { elected: "0", seat: "1", copy: "2", store: "3", nothing: "4" };

export class Succession {
  /** @type {{ ticket: Ticket, recovered: Recovered | undefined, view: Successor } | undefined} */
  successor;
  /** @type {string | undefined} */
  #bid;
  /** @type {{ ticket: Ticket, recovered?: undefined }[]} */
  #bookmarks = [];
  /** @type {Promise<unknown> | undefined} Set once the tab looks for a successor. */
  #looked;
  #tab;
  #leaving;
  #room;
  #notices;

  /**
   * @param {Tab} tab
   * @param {{ ticket: Ticket, options: Record<string, any>, transports: Transports, recovered?: Recovered }} room
   */
  constructor(tab, room) {
    this.#tab = tab;
    // Node warns about a signal with more than ten listeners.
    this.#leaving = anySignal(tab.leaving);
    this.#room = room;
    this.#notices = new Notices(tab, room, { state: () => this.#state(), changed: () => this.#update() });
  }

  get #seating() {
    return /** @type {Seating} */ (/** @type {unknown} */ (this.#tab.spare));
  }

  get #hasCopy() {
    return Boolean(this.#seating.summary.hasCopy);
  }

  /** The notices of the other tabs in this room. */
  get #neighbours() {
    return this.#notices.all.filter(({ ticket }) => ticket.name === this.#room.ticket.name);
  }

  /** Whether this room's data is in reach, here or on a device that is online. */
  get hasData() {
    return this.#tab.node.status.quorum || this.#hasCopy || this.#neighbours.some(({ hasCopy }) => hasCopy);
  }

  /**
   * Enters the lobby, unless it has done so. An application that has no use for successors is spared the connection.
   *
   * @param {AbortSignal} [signal] Ends only the wait for a first answer.
   */
  async start(signal) {
    const [{ changes }, notices] = [this.#tab, this.#notices];
    if (!this.#looked) notices.run().catch(ignore);
    this.#looked ??= Promise.all([changes.until(() => notices.hasLooked, this.#leaving), this.#useBookmarks()]);
    const wait = (/** @type {AbortSignal} */ late) => unlessAborted(this.#looked, signal, late);
    await clock.within(LOOKING, ignore, wait).catch(ignore);
  }

  async #useBookmarks() {
    const [tab, { ticket, options }] = [this.#tab, this.#room];
    if (options.storage || !globalThis.indexedDB) return;
    // If IndexedDB does not work, the store reports that.
    this.#bookmarks = (await readBookmarks(ticket).catch(() => [])).map((found) => ({ ticket: found }));
    this.#update();
    if (depthOf(ticket) === 0) return;
    /** @param {unknown} error */
    const failed = (error) => warn(`older tickets will not find this device's copy of the room: ${messageOf(error)}`);
    const copied = tab.changes.until(() => this.#hasCopy, this.#leaving);
    const added = copied.then(() => addBookmark(ticket).catch(failed), ignore);
    if (this.#hasCopy) await added;
  }

  #state() {
    const { recovered } = this.#room;
    return { hasQuorum: this.#tab.node.status.quorum, hasCopy: this.#hasCopy, bid: this.#bid, recovered };
  }

  #update() {
    const offers = [...this.#notices.all.filter((notice) => notice.hasQuorum || notice.hasCopy), ...this.#bookmarks];
    // The elected tab would find its own new room.
    for (const { ticket, recovered } of this.#bid === BID.elected ? [] : offers) {
      if (!replaces(ticket, (this.successor ?? this.#room).ticket)) continue;
      const view = Object.freeze({ ticket: ticket.text, recoveredAt: recoveredAt(ticket) });
      this.successor = { ticket, recovered, view };
    }
    this.#seating.offersCopy = !this.#tab.node.status.quorum && this.#neighbours.some(({ bid }) => bid);
    const copies = this.#neighbours.filter(({ hasCopy, hasQuorum }) => hasCopy && !hasQuorum);
    this.#seating.offeredCopies = this.#bid ? copies.length : 0;
    this.#tab.changed();
  }

  /** @param {Ticket} empty A successor in which nobody has the data. It counts again once somebody does. */
  forget(empty) {
    this.#bookmarks = this.#bookmarks.filter(({ ticket }) => ticket.name !== empty.name);
    this.successor = undefined;
    this.#update();
  }

  /** Stands for election, which also makes the other devices offer their copies. */
  bid() {
    const { holdsSeat, hasStore } = this.#seating;
    const [withCopy, without] = [holdsSeat ? BID.seat : BID.copy, hasStore ? BID.store : BID.nothing];
    this.#bid = (this.#hasCopy ? withCopy : without) + this.#notices.id;
    this.#update();
  }

  /** @param {AbortSignal} signal Resolves once this tab is elected, or there is a successor. */
  async elect(signal) {
    const isOutbid = () => this.#neighbours.some(({ bid }) => bid && bid < String(this.#bid));
    await this.#tab.changes.until(() => this.successor || (this.#notices.hasLooked && !isOutbid()), signal);
    if (!this.successor) this.#bid = BID.elected;
    this.#update();
  }

  withdraw() {
    this.#bid = undefined;
    this.#update();
  }
}
