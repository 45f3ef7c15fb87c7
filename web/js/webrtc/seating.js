// Runs the node on a device's store (`docs/internals/protocol.md#seats-in-a-room`). The tab's calls go to a separate
// observer, so its sessions outlive this node.
//
// A device first opens its store in a node without links, to read the roster. If the store has or had a seat, the
// device resumes it. Otherwise it asks a seat for the status every second:
//
// | Status | Action |
// |---|---|
// | The roster names this store | Start in that seat: the device left before it learned of it |
// | One seat, and nobody waits for seat 2 or 3 | Claim that seat, and copy the data |
// | A seat is empty | Claim it; the others decide its `$seat` register |
// | A store has been absent for `replaceAfter` | Claim its seat with a short `auto_replace` |
//
// Absence counts only while the device keeps receiving statuses with a quorum, so its own sleep does not count. A
// replacement exchanges two named stores in one roster. The seat is never empty in between, and the loser of a race
// does not evict the winner. A device whose claim fails stops the node and starts from the top.
//
// The creator resizes to three seats once two spares wait and one has caught up. Two seats would be less available
// than one. If both spares claimed seat 2, the roster gives one of them seat 3, and its node restarts there.
//
// `join` waits until the device votes, or a seat's status shows that it will not for now. A guest that waits for a
// third device must appear in that status first, so the later of two guests always sees that the room can grow. One
// voting guest is enough to outlive the creator, because the other can take the state from it.

import { CLOSED } from "../browser/database.js";
import { onFreeze } from "../browser/page.js";
import { AdaptiveTimeout } from "../common/adaptive_timeout.js";
import { clock } from "../common/clock.js";
import { ignore, invalid } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { onAbort } from "../common/waiting.js";
import { removals, settle } from "../member/calls.js";
import { Node } from "../member/node.js";
import { ownSeat } from "../member/spare.js";
import { deviceStore, emptyStore, withStore } from "./store.js";
import { SEATS, Vacancies, assignedSeat, canGrow, isWorthClaiming, seatOf, waiterFor } from "./vacancies.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Status } from "../webrtc.js" */
/** @typedef {{ seat: number, replaces?: string }} Claim `replaces` is the ID of the absent holder's store. */

/** How often a device without a seat asks for the status, and the shortest timeout of a request, in milliseconds. */
const POLL = 1_000;
const TIMEOUT = 2_000;

/** The most by which slow replies may widen the gap between two statuses, in milliseconds. */
const MAX_SLACK = 5_000;

/** How often the creator checks whether the room can grow, in milliseconds. */
const GROWTH_POLL = 25;

/** Values of `autoReplace`. Every node needs one, or it would not let others wait for an absent device's seat. */
const SOON = 250;
const LONGEST = 24 * 60 * 60 * 1000;

/** Takes the place of a tab's `Spare`. */
export class Seating {
  /** @type {Node[]} The node on the store, while it runs. */
  nodes = [];
  /** Whether it is this tab's turn with the store. */
  hasStore = false;
  /** @type {{ store: string | undefined } | undefined} Set once the store needs a seat. An empty one shows no ID. */
  newcomer;

  #tab;
  #room;
  #statusTimeout = new AdaptiveTimeout(TIMEOUT);
  #resizeTimeout = new AdaptiveTimeout(TIMEOUT);
  /** @type {Set<{ store: string | undefined }>} The holders that pending calls of `take` replace. */
  #requests = new Set();

  /**
   * @param {Tab} tab
   * @param {{ transports: import("./network.js").Transports, replaceAfter: number, mayBootstrap: boolean }} room
   */
  constructor(tab, room) {
    this.#tab = tab;
    this.#room = room;
  }

  /** The node, once it votes. */
  get first() {
    return this.nodes.find((node) => assignedSeat(node.status) && ownSeat(node));
  }

  get seat() {
    return this.first && ownSeat(this.first);
  }

  /** Whether the store has a seat by its own roster. `undefined` while it is being read. */
  get holdsSeat() {
    if (this.newcomer || !this.hasStore) return this.nodes.some((node) => assignedSeat(node.status));
    return this.nodes.length > 0 || undefined;
  }

  /** Holds or seeks a seat until the tab leaves. A frozen tab passes the store to the device's other tabs. */
  async hold() {
    const tab = this.#tab;
    let awake = new AbortController();
    onFreeze((/** @type {boolean} */ isFrozen) => isFrozen && awake.abort(), tab.leaving);
    try {
      while (!tab.leaving.aborted) {
        await tab.changes.until(() => !tab.isFrozen, tab.leaving);
        awake = new AbortController();
        const signal = anySignal(tab.leaving, awake.signal);
        if (tab.plan.storage) await this.#serve(tab.leaving);
        else await withStore(tab.plan.name, signal, (turn) => this.#serve(turn));
      }
    } catch (error) {
      tab.leave(/** @type {any} */ (error));
    }
  }

  /** @type {(absent: Status["seats"][number], signal: AbortSignal) => Promise<void>} */
  async take({ seat, store }, signal) {
    const request = { store };
    this.#requests.add(request);
    this.#tab.changed();
    try {
      while (this.seat !== seat) {
        const status = await this.#askStatus(signal);
        const isTaken = status?.seats[seat - 1]?.state === "connected" || status?.seats[seat - 1]?.state === "self";
        if (isTaken && (this.nodes.length === 0 || (this.seat ?? seat) !== seat)) {
          throw invalid(`cannot replace seat ${seat}: its device has returned, or another has taken it`);
        }
        await this.#pause(signal);
      }
    } finally {
      this.#requests.delete(request);
    }
  }

  /** @param {AbortSignal} signal */
  async #serve(signal) {
    this.hasStore = true;
    try {
      for (;;) {
        const claim = this.#room.mayBootstrap ? { seat: 1 } : await this.#findSeat(signal);
        const autoReplace = claim.replaces ? SOON : LONGEST;
        const bootstrap = this.#room.mayBootstrap && { spare: false, clusterSize: 1 };
        const setup = { webrtc: this.#room.transports.setup(claim.seat), autoReplace, ...bootstrap };
        await this.#withNode(claim.seat, setup, signal, (node) => this.#occupy(node, claim, signal));
      }
    } finally {
      this.hasStore = false;
      this.#tab.changed();
    }
  }

  /** @type {(signal: AbortSignal) => Promise<Claim>} Waits until there is a seat to claim. */
  async #findSeat(signal) {
    // A node without links reveals what the store knows. Any store opens for seat 1, and the creator's for no other.
    /** @type {Status | undefined} */
    const stored = await this.#withNode(1, { webrtc: undefined }, signal, async (node) => node.status);
    if (!stored) return this.#findSeat(signal);
    // This includes a store that was removed: its successor may still need its votes.
    if (!waiterFor(stored, 1) && stored.seats.some(({ store }) => store)) return { seat: assignedSeat(stored) ?? 1 };
    this.newcomer = { store: waiterFor(stored, 1)?.store };
    /** @param {string | undefined} store */
    const delay = (store) => ([...this.#requests].some((of) => of.store === store) ? 0 : this.#room.replaceAfter);
    for (const vacancies = new Vacancies(); ; await this.#pause(signal)) {
      const status = await this.#askStatus(signal);
      // The store may have been closed before it learned that it has a seat.
      const seat = seatOf(status, this.newcomer.store);
      const slack = Math.min(this.#statusTimeout.current - TIMEOUT, MAX_SLACK);
      const claim = seat ? { seat } : status && vacancies.find(status, performance.now(), delay, slack);
      if (claim) return claim;
    }
  }

  /** @type {(node: Node, claim: Claim, signal: AbortSignal) => Promise<void>} Returns if the claim fails. */
  async #occupy(node, { seat, replaces }, signal) {
    this.nodes = [node];
    this.#tab.changed();
    for (; !node.hasEnded && !assignedSeat(node.status); await this.#pause(signal)) {
      const status = await this.#askStatus(signal);
      const store = waiterFor(node.status, seat)?.store;
      this.newcomer = { store };
      // Until the node has learned a roster, the status may be about its own store.
      if (assignedSeat(node.status) || !store) continue;
      if (seatOf(node.status, store) || (status && !isWorthClaiming(status, seat, store))) return;
      const holder = status?.seats[seat - 1];
      if (holder?.state === "lost" && holder.store !== store && holder.store !== replaces) return;
    }
    for (;;) {
      await this.#tab.changes.until(() => node.hasEnded || canGrow(node.status), signal);
      if (node.hasEnded) return;
      /** @type {Status | undefined} A node does not announce how far its spares have caught up. */
      const status = await settle(() => node.core.status(TIMEOUT), signal).catch(ignore);
      if (canGrow(status) && status?.seats.some(({ copied }) => copied === 100)) {
        await this.#resizeTimeout
          .run((time) => settle(() => node.core.resize(SEATS, true, time), signal))
          .catch(ignore);
      }
      await clock.sleep(GROWTH_POLL, signal);
    }
  }

  /**
   * Runs a node on the store for the duration of `work`. Rejects if there is no point in starting another.
   *
   * @template T
   * @param {number} seat
   * @param {{ webrtc: unknown }} setup
   * @param {AbortSignal} signal
   * @param {(node: Node) => Promise<T>} work
   */
  async #withNode(seat, setup, signal, work) {
    const tab = this.#tab;
    signal.throwIfAborted();
    const links = setup.webrtc && tab.plan.links;
    const plan = { ...tab.plan, links, store: deviceStore(tab), setup: { ...tab.plan.setup, ...setup } };
    const node = await Node.start({ plan, changed: () => tab.changed() }, seat, [signal]);
    const unlisten = onAbort([signal], () => (tab.leaving.aborted ? node.leave() : node.stop()));
    const outcome = tab.changes.until(() => node.status || node.hasEnded).then(() => work(node));
    await outcome.catch(ignore);
    const reason = await node.leave();
    await node.storeClosed;
    unlisten();
    this.nodes = [];
    this.#room.transports.seatEnded();
    tab.changed();
    await this.#recover(node, reason, signal);
    return outcome;
  }

  /** @type {(node: Node, reason: Error & { code: string }, signal: AbortSignal) => Promise<void>} */
  async #recover(node, reason, signal) {
    signal.throwIfAborted();
    if (reason.code === "Closed") return;
    if (removals.has(reason)) return emptyStore(this.#tab);
    // This also gives the browser time to report that another tab has taken the store, or that the data was cleared.
    await clock.sleep(POLL, signal);
    signal.throwIfAborted();
    // Safari closes databases while the device sleeps.
    if (reason.code !== "Refused" && node.storeEnd !== CLOSED) throw reason;
  }

  /** @type {(signal: AbortSignal) => Promise<Status | undefined>} Asks a seat, since observers know no roster. */
  #askStatus(signal) {
    const asked = this.#statusTimeout.run((time) => settle(() => this.#tab.node.core.status(time), signal));
    return asked.catch(() => signal.throwIfAborted());
  }

  /** @param {AbortSignal} signal Waits until something changes in this tab, or it is time to poll. */
  async #pause(signal) {
    const { changes, version } = this.#tab;
    const changed = (/** @type {AbortSignal} */ late) => changes.until(() => this.#tab.version > version, signal, late);
    await clock.within(POLL, ignore, changed).catch(() => signal.throwIfAborted());
  }
}
