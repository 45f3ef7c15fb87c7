// Performs the seating decisions of `core/src/room` on a device's store. The tab's calls go to a separate observer, so
// its sessions outlive the nodes that run here.

import { onFreeze, onHide } from "../browser/page.js";
import { clock } from "../common/clock.js";
import { ignore, invalid } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { firstAborted, onAbort } from "../common/waiting.js";
import { settle } from "../member/calls.js";
import { isUp } from "../member/seats.js";
import { ownSeat } from "../member/spare.js";
import { deferDeletion, isStoreAwaited, withStore } from "./store.js";
import { StoreNode } from "./store_node.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Status } from "../webrtc.js" */
/** @import { Transports } from "./network.js" */

/**
 * @typedef {Record<"store" | "absent", string> & Record<"holdsSeat" | "hasCopy" | "hasArrived", boolean> &
 *   Record<"linked" | "merged" | "changes", number>} Summary See `Summary` in `core/src/room`.
 */

/** How often `take` checks whether another device has the seat, in milliseconds. */
const POLL = 100;

/**
 * How long a seat may be absent unless `replaceAfter` is set, in milliseconds. A standby is quick, because the next tab
 * to close would stop the room. Shrinking gives up fault tolerance, so it waits for a reload.
 */
export const [REPLACE_AFTER, SHRINK_AFTER] = [500, 5_000];

/** Takes the place of a tab's `Spare`. */
export class Seating {
  /** @type {Partial<Summary>} */
  summary = {};
  /** @type {number | undefined} The `Date.now()` at which the device's data was last known to be current. */
  currentAt;
  /** Whether `join` waits for `summary.hasArrived`. */
  isJoining = false;
  /** Whether `recover` waits for `unmerged` to reach 0. */
  wantsCopy = false;
  /** Whether another tab is recovering. Without a quorum, a store that has no seat would otherwise stay unlinked. */
  offersCopy = false;
  /** The number of other devices that do the same for this tab, whether or not they are linked yet. */
  offeredCopies = 0;
  /** Whether the seat moves to another device when the tab leaves. A page that is hidden may be reloading. */
  handsOver = false;

  #tab;
  #room;
  /** @type {StoreNode | undefined} Set during this tab's turn with the store. */
  #turn;
  #isLeaving = false;
  /** @type {Set<{ store: string | undefined }>} The holders that pending calls of `take` replace. */
  #requests = new Set();
  /** @type {Set<{ end: AbortSignal, isGranted?: boolean }>} The pending calls of `borrowStore`. */
  #loans = new Set();

  /**
   * @param {Tab} tab
   * @param {{ transports: Transports, options: Record<string, any>, mayBootstrap: boolean }} room
   */
  constructor(tab, room) {
    this.#tab = tab;
    this.#room = room;
  }

  get hasStore() {
    return Boolean(this.#turn);
  }

  /** The entries of a complete copy that was removed from the room, until the store has a new one. */
  get removed() {
    return this.#turn?.removed;
  }

  /** During a recovery: the number of other devices' stores in reach whose data this one may lack. */
  get unmerged() {
    const { linked = 0, merged = 0 } = this.summary;
    return Math.max(linked, this.#room.transports.otherStores, this.offeredCopies) - merged;
  }

  get nodes() {
    return this.#turn?.node ? [this.#turn.node] : [];
  }

  /** The node, while it votes. */
  get first() {
    /** @param {Status["seats"][number]} of */
    const isOwn = ({ state, store }) => state === "self" && store && store === this.summary.store;
    return this.nodes.find((node) => this.#turn?.isLinked && node.status?.seats.some(isOwn));
  }

  get seat() {
    return this.first && ownSeat(this.first);
  }

  /** Whether the room may need this tab's store. `undefined` while it is being read. */
  get holdsSeat() {
    return this.hasStore && (this.summary.store ? this.summary.holdsSeat : undefined);
  }

  /** Holds or seeks a seat until the tab has left. A frozen tab passes the store to the device's other tabs. */
  async hold() {
    const [tab, over] = [this.#tab, new AbortController()];
    let awake = new AbortController();
    let passesStore = false;
    onFreeze((/** @type {boolean} */ isFrozen) => isFrozen && awake.abort(), over.signal);
    onHide(() => over.abort(), over.signal);
    deferDeletion(tab, over.signal);
    onAbort([tab.leaving], async () => {
      const hasData = this.hasStore && !tab.leaving.reason.dataCleared;
      if (!this.handsOver || !hasData || this.#room.options.handOver === false) return over.abort();
      passesStore = await isStoreAwaited(tab);
      if (passesStore) return awake.abort();
      this.#isLeaving = true;
      tab.changed();
    });
    try {
      while (!tab.leaving.aborted) {
        await tab.changes.until(() => !tab.isFrozen && this.#room.options.vote !== false, tab.leaving);
        awake = new AbortController();
        if (tab.plan.storage) await this.#serve(over.signal);
        else await withStore(tab.plan.name, anySignal(over.signal, awake.signal), (turn) => this.#serve(turn));
      }
      if (!passesStore) return;
      // The other tab may leave before its turn begins. The store then comes back, and this tab hands the seat over.
      [this.#isLeaving, awake] = [true, new AbortController()];
      const signal = anySignal(over.signal, awake.signal);
      await withStore(tab.plan.name, signal, (turn) => this.#serve(turn), () => over.abort());
    } catch (error) {
      tab.leave(/** @type {any} */ (error));
    } finally {
      over.abort();
    }
  }

  /** @type {(absent: Status["seats"][number], signal: AbortSignal) => Promise<void>} */
  async take({ seat, store }, signal) {
    const request = { store };
    this.#requests.add(request);
    this.#tab.changed();
    try {
      for (; this.seat !== seat; await clock.sleep(POLL, signal)) {
        const { seats, clusterSize } = await settle(() => this.#tab.node.core.status(Infinity), signal);
        if (seat > clusterSize) throw invalid(`cannot replace seat ${seat}: the room has shrunk`);
        const holder = seats[seat - 1];
        if (holder.store && holder.store !== this.summary.store && (isUp(holder) || holder.store !== store)) {
          throw invalid(`cannot replace seat ${seat}: its device has returned, or another has taken it`);
        }
      }
    } finally {
      this.#requests.delete(request);
    }
  }

  /** @type {(work: () => Promise<void>, signal: AbortSignal) => Promise<void>} No node runs during `work`. */
  async borrowStore(work, signal) {
    const done = new AbortController();
    const loan = { end: done.signal, isGranted: false };
    this.#loans.add(loan);
    this.#tab.changed();
    try {
      await this.#tab.changes.until(() => loan.isGranted, signal);
      await work();
    } finally {
      this.#loans.delete(loan);
      done.abort();
    }
  }

  /** @param {AbortSignal} signal */
  async #serve(signal) {
    const tab = this.#tab;
    const { replaceAfter, ...options } = this.#room.options;
    const times = { replaceAfter: replaceAfter ?? REPLACE_AFTER, shrinkAfter: replaceAfter ?? SHRINK_AFTER };
    const machine = new tab.plan.wasm.Seating(tab.node.core, { ...options, ...times });
    const turn = (this.#turn = new StoreNode(tab, this.#room.transports, signal));
    try {
      while (await this.#step(machine, turn, signal));
    } finally {
      await turn.stop().catch(ignore);
      machine.free();
      [this.#turn, this.summary] = [undefined, {}];
      tab.changed();
    }
  }

  /** @type {(machine: any, turn: StoreNode, signal: AbortSignal) => Promise<boolean>} Whether to go on. */
  async #step(machine, turn, signal) {
    const tab = this.#tab;
    for (const loan of this.#loans) {
      await turn.stop();
      loan.isGranted = true;
      tab.changed();
      await firstAborted(loan.end, signal);
    }
    if (!turn.node && this.#room.mayBootstrap) await turn.bootstrap();
    if (turn.node) machine.attach(turn.node.core);
    const { version } = tab;
    const step = await settle(() => machine.step(this.#host()), signal).catch((error) => {
      if (signal.aborted || !turn.node) throw error;
      turn.node.leave(error);
      return { ...this.summary, action: "stop" };
    });
    const { action, argument, currentAt, ...summary } = step;
    this.currentAt = currentAt ?? this.currentAt;
    turn.keepsRemoved = summary.hasCopy && (this.#room.options.shrink || this.wantsCopy || this.offersCopy);
    if (summary.hasCopy) turn.removed = undefined;
    if (JSON.stringify(summary) !== JSON.stringify(this.summary)) {
      this.summary = summary;
      tab.changed();
    }
    if (action === "wait") await this.#wait(machine, argument, version, signal);
    else await turn.stop();
    if (action === "inspect") await turn.inspect();
    if (action === "observe") await turn.observe();
    if (action === "start") await turn.start(argument);
    return action !== "finish";
  }

  #host() {
    return {
      now: performance.now(),
      isJoining: this.isJoining,
      wantsCopy: this.wantsCopy || (this.offersCopy && this.summary.hasCopy),
      spectators: this.#room.transports.spectators,
      isLeaving: this.#isLeaving,
      isOffline: this.#room.transports.isOffline,
      isUrged: [...this.#requests].some(({ store }) => store === this.summary.absent),
    };
  }

  /** @type {(machine: any, time: number, version: number, signal: AbortSignal) => Promise<void>} */
  async #wait(machine, time, version, signal) {
    const [tab, done] = [this.#tab, new AbortController()];
    await Promise.race([
      clock.sleep(time, done.signal),
      settle(() => machine.replied(), done.signal),
      tab.changes.until(() => tab.version > version, signal, done.signal),
    ]).finally(() => done.abort());
  }
}
