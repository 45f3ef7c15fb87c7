// The seats that a tab holds. Each is a node of its own, beside the node that calls go to.
//
// One tab is enough: it takes the seats that no other tab takes, and gives them up when others come. Any tab of the origin can open a seat's store.
// So a cluster of tabs has a quorum for as long as there is one tab. The seats protect against tabs that hang, and all stores are on one disk anyway.

import { CLOSED, DELETED } from "../browser/database.js";
import { onFreeze } from "../browser/page.js";
import { holders, onRequest, takeByForce, tryLowest, waitForAny } from "../browser/seat_locks.js";
import { SeatPings, answerPings } from "../browser/seat_pings.js";
import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { nextTurn, unlessAborted } from "../common/waiting.js";
import { IndexedDb } from "../storage/indexed_db.js";
import { dataDeleted } from "../storage/site_data.js";
import { removals } from "./calls.js";
import { Node } from "./node.js";
import { seatsUpTo } from "./plan.js";

/** How often a tab looks for seats that are empty, in milliseconds. Tabs without a seat wait for them, and come first. */
const LOOK = 300;

/** How long a tab that has several seats may take to give one up. */
const GIVING = 1_000;

/** A seat that another tab holds, and that has been away for so long, is taken by force: that tab hangs. */
const HANGS = 10_000;

/** A look that comes later than this shows that this tab stood still itself. That time does not count. */
const LATE = 2_000;

/** A store that fails again within this time is broken. */
const PAUSE = 60_000;

export const isUp = ({ state }) => state === "self" || state === "connected";

/** Warns that a seat is left to others. */
export const leaveOut = (seat, why) => console.warn(`paxoskv: skipping seat ${seat}: ${why.message}`);

/** Whether somebody is in a seat, or waits for one that the cluster has yet to get. */
function isThere({ seats, clusterSize }, wanted) {
  return seats.some((of) => of.seat === wanted && (isUp(of) || (wanted > clusterSize && of.state === "waiting")));
}

export class Seats {
  /** The seats that this tab has taken from tabs that hang, while it has them. */
  stolen = new Set();

  #tab;
  #plan;
  /** The nodes in this tab's seats. */
  #held = [];
  /** The ends of all nodes that this tab has started in seats, until they are over. */
  #ending = new Set();
  /** So many seats the cluster has, as far as this tab knows, and so many it is to have. */
  #there;
  #size;
  /** So many it is to have by a change that this tab was asked for, or 0. */
  #expected = 0;
  /** The latest roster by which that is so. A seat of this tab may be behind. */
  #epoch = 0;
  /** Those that this tab may have. One whose store fails is left to other tabs. */
  #wanted;
  /** Those that nobody is in, for how long that has been so, and how many others there are. */
  #away;
  #awayFor = 0;
  #up = 0;
  /** Those that another tab has taken by force. They are not taken back like that, or two tabs could go on so for ever. */
  #lost = new Set();
  /** Those whose stores have failed after they were open, and when they did so last. */
  #failed = new Map();
  /** Work that is done one after the other. */
  #work = [];
  /** Aborted when this tab does not wait for a seat any more. */
  #line;
  /** Aborted when the page is frozen. */
  #awake = new AbortController();

  constructor(tab, plan, wanted) {
    [this.#tab, this.#plan, this.#wanted, this.#away] = [tab, plan, new Set(wanted), plan.seats];
    this.#there = this.#size = Math.max(0, ...wanted);
    tab.leaving.addEventListener("abort", () => {
      this.#line?.abort();
      // A goodbye waits for the store, which may never answer during a clearing.
      const mayWait = plan.memory || !tab.leaving.reason.dataCleared;
      this.#held.forEach((node) => (mayWait && node.status ? node.leave() : node.stop()));
    });
    // What a seat in memory has promised would be lost.
    if (!plan.memory) onFreeze((isFrozen) => this.#freeze(isFrozen), tab.leaving);
  }

  get nodes() {
    return this.#held;
  }

  /** The node in the first seat. One that waits for a seat knows the cluster no better than a node without. */
  get first() {
    // A tab that names its seats may name one that the cluster does not have.
    const sizeFor = (status) => (!this.#plan.anySeat && status?.clusterSize) || this.#there;
    return this.#held.find(({ seat, status }) => seat <= sizeFor(status));
  }

  /** This tab takes seats up to this number, which the cluster is about to get. */
  expect(size) {
    this.#expected = size;
    this.#tab.changed();
  }

  /** Takes a seat, if one is free or another tab gives one up. One damaged store must not keep every tab out, so the next seat is tried then. */
  async takeFirst() {
    for (;;) {
      const lock = (await tryLowest(this.#plan.name, this.#wanted)) ?? (await this.#ask());
      const taken = lock && (await this.#take(lock));
      if (!taken) return;
      const { node, over } = taken;
      await this.#tab.changes.until(() => node.status || node.hasEnded);
      if (node.status) return;
      const reason = await over;
      if (this.#awake.signal.aborted) return;
      if (!node.isUnopened || this.#wanted.size === 0 || reason.code !== "Storage") throw reason;
    }
  }

  /** Gets a seat from a tab that holds several, if one does. */
  async #ask() {
    const { name, tabs, memory } = this.#plan;
    if (!tabs || memory || this.#wanted.size === 0) return undefined;
    const pages = await holders(name);
    if (new Set(pages).size === pages.length) return undefined;
    return clock.within(GIVING, ignore, (late) => waitForAny(name, [...this.#wanted], late)).catch(ignore);
  }

  /** Holds seats until the tab leaves, and resolves when their nodes have ended. */
  async hold() {
    const { leaving, changes } = this.#tab;
    if (this.#plan.fills) onRequest(this.#plan.name, (seats) => this.#later(() => this.#give(seats)), leaving);
    if (this.#plan.fills) this.#watchForHangs();
    for (let seen; !leaving.aborted; ) {
      const { version, status } = this.#tab;
      if (status && version !== seen) await this.#record(status);
      seen = version;
      while (this.#work.length > 0) await this.#work.shift()();
      const looks = await this.#look();
      const begun = performance.now();
      const hasNews = () => leaving.aborted || this.#tab.version !== seen || this.#work.length > 0;
      await clock.within(looks ? LOOK : Infinity, ignore, (late) => changes.until(hasNews, late)).catch(ignore);
      const waited = performance.now() - begun;
      if (looks && waited < LATE) this.#awayFor += waited;
    }
    // A seat that was granted last is released by this.
    while (this.#work.length > 0) await this.#work.shift()();
    await Promise.all(this.#ending);
  }

  #later(work) {
    this.#work.push(work);
    this.#tab.changes.notify();
  }

  /** Tries for seats. Returns whether there are any to look after. */
  async #look() {
    if (this.#awake.signal.aborted || this.#tab.leaving.aborted) return false;
    if (this.#held.length > 0) this.#leaveLine();
    else if (!this.#line && this.#wanted.size > 0) this.#joinLine();
    if (!this.#plan.fills || this.#away.length === 0) return false;
    await this.#fill();
    if (this.#awayFor >= HANGS) await this.#takeByForce(this.#away);
    return true;
  }

  #joinLine() {
    const line = (this.#line = new AbortController());
    const take = async (lock) => {
      if (line.signal.aborted) return lock.release();
      this.#line = undefined;
      await this.#take(lock).catch(ignore);
    };
    // Where the browser has no seats for tabs, this one stays without.
    waitForAny(this.#plan.name, [...this.#wanted], line.signal).then((lock) => {
      line.signal.addEventListener("abort", lock.release);
      this.#later(() => take(lock));
    }, ignore);
  }

  #leaveLine() {
    this.#line?.abort();
    this.#line = undefined;
  }

  /** This is the last that runs before the page stands still. So others need not wait, and the page holds nothing meanwhile. */
  #freeze(isFrozen) {
    if (isFrozen) {
      this.#awake.abort();
      this.#leaveLine();
      this.#held.splice(0).forEach((node) => node.stop());
    } else {
      this.#awake = new AbortController();
      this.#awayFor = 0;
    }
    this.#tab.changed();
  }

  /** Takes in the state of the cluster. */
  async #record(status) {
    if (this.#plan.anySeat && this.#resize(status)) {
      this.#leaveLine();
      // Nodes of this tab may not agree on it yet, and need the thread for that.
      await nextTurn();
    }
    this.#up = status.seats.filter(({ seat }) => isThere(status, seat)).length;
    const away = seatsUpTo(this.#size).filter((seat) => !isThere(status, seat));
    if (String(away) !== String(this.#away)) this.#awayFor = 0;
    this.#away = away;
    // Where one has been up again, the tab that has it may hang in its turn.
    this.#lost = new Set(away.filter((seat) => this.#lost.has(seat)));
  }

  /** Takes in how many seats the cluster has, or is to have by this tab. Returns whether it is news. */
  #resize({ clusterSize, quorum, seats, epoch }) {
    const size = Math.max(clusterSize, this.#expected);
    // Without a quorum, only a seat knows how many there are.
    const knows = quorum || seats.some(({ state, store }) => state !== "waiting" && store);
    if (!knows || epoch < this.#epoch || (clusterSize === this.#there && size === this.#size)) return false;
    this.#wanted = new Set(seatsUpTo(size).filter((seat) => seat > this.#size || this.#wanted.has(seat)));
    [this.#there, this.#size, this.#epoch] = [clusterSize, size, epoch];
    this.#tab.changed();
    return true;
  }

  /** The seats that this tab may have, and has not. */
  get #others() {
    return [...this.#wanted].filter((seat) => !this.#held.some((node) => node.seat === seat));
  }

  /** Takes seats that are empty. */
  async #fill() {
    const { name } = this.#plan;
    while (this.#held.length > 0 && !this.#tab.leaving.aborted) {
      const own = this.#held.length;
      // Where others are, they must have let this tab in. Else it would make a second cluster of that name.
      if (this.#up <= own && (await holders(name)).length > own) return;
      const lock = await tryLowest(name, this.#others).catch(ignore);
      if (!lock) return;
      await this.#take(lock).catch(ignore);
    }
  }

  /** Seats without which there is no quorum are taken early, because every call waits for them. */
  #watchForHangs() {
    const pings = new SeatPings(this.#plan.name, this.#plan.setup.peerTimeout);
    const ifNeeded = (seats) => (seats.length >= this.#there / 2 ? seats : []);
    const watched = () => ifNeeded(this.#others.filter((seat) => seat <= this.#there && !this.#lost.has(seat)));
    const rescue = async () => {
      const seats = ifNeeded(await pings.hung());
      if (seats.length > 0) await this.#takeByForce(seats);
    };
    // A page that is on its way out may not get a channel.
    pings.watch(watched, () => this.#later(rescue), this.#tab.leaving).catch(ignore);
  }

  /** Takes seats from tabs that hang. */
  async #takeByForce(seats) {
    this.#awayFor = 0;
    for (const seat of this.#others.filter((seat) => seats.includes(seat) && !this.#lost.has(seat))) {
      if (this.#awake.signal.aborted || this.#tab.leaving.aborted) return;
      const lock = await takeByForce(this.#plan.name, seat).catch(ignore);
      if (lock && (await this.#take(lock).catch(ignore))) this.stolen.add(seat);
      this.#tab.changed();
    }
  }

  /** Starts a node in a seat, unless the page is frozen. Resolves to the `node`, and to `over`, the promise for the reason of its end. */
  async #take(lock) {
    const [tab, awake] = [this.#tab, this.#awake.signal];
    let node;
    try {
      if (this.#plan.fills) answerPings(this.#plan.name, lock.seat, [tab.leaving, awake, lock.lost, lock.released]);
      // After the site's data was cleared, this tab would bootstrap a second cluster.
      if (tab.hasJoined) await tab.siteData?.check();
      node = await Node.start(tab, lock.seat, [tab.leaving, awake, lock.lost]);
    } catch (error) {
      lock.release();
      if (awake.aborted || lock.lost.aborted) return undefined;
      this.#wanted.delete(lock.seat);
      throw error;
    }
    lock.lost.addEventListener("abort", () => node.stop());
    this.#held.push(node);
    if (tab.leaving.aborted || awake.aborted) node.stop();
    const over = this.#outlive(node, lock).finally(() => this.#ending.delete(over));
    this.#ending.add(over);
    tab.changed();
    return { node, over };
  }

  /** Waits for the end of a node in a seat, and lets go of the seat. */
  async #outlive(node, lock) {
    const { memory, fills } = this.#plan;
    let reason = await node.ended;
    // Its store may have noticed before the lock that another tab has the seat.
    if (reason.code === "Storage") await nextTurn();
    if (node.storeEnd === CLOSED) await this.#tab.siteData?.check();
    const isTaken = lock.lost.aborted;
    const mayOpen = () => !isTaken && !this.#tab.leaving.aborted && !this.#awake.signal.aborted;
    const isDeleted = node.storeEnd === DELETED || (node.storeEnd === CLOSED && mayOpen() && (await this.#useStore(node.seat, "isEmpty")));
    if (isDeleted) reason = dataDeleted();
    // The store is of no use to anybody. Without seat 1 a new one would begin another cluster.
    const isReplaced = removals.has(reason) && (memory || (fills && node.seat > 1));
    if (isReplaced && !memory && mayOpen()) await this.#useStore(node.seat, "clear");
    // The store is closed, so another tab may open it.
    lock.release();
    this.#held = this.#held.filter((other) => other !== node);
    this.stolen.delete(node.seat);
    if (isTaken) this.#lost.add(node.seat);
    // The stores of the other seats are gone with it.
    else if (isDeleted) this.#tab.leave(reason);
    else if (!isReplaced) this.#judge(node, reason);
    this.#tab.changed();
    return reason;
  }

  /**
   * Gives up if the tab leaves or is frozen, since the seat's next holder would wait for the transaction.
   * @type {(seat: number, method: "isEmpty" | "clear") => Promise<boolean | void>}
   */
  async #useStore(seat, method) {
    const store = new IndexedDb(this.#plan.name, seat, this.#plan.wasm.checksum);
    const outcome = await unlessAborted(store[method](), this.#tab.leaving, this.#awake.signal).catch(ignore);
    store.close();
    return outcome;
  }

  /** Decides what follows from the end of a node in a seat. */
  #judge(node, reason) {
    const { quorum, seats, clusterSize } = this.#tab.node.status ?? {};
    // The node for calls may not have heard of this end yet.
    const hasQuorum = quorum && seats.filter((of) => of.seat !== node.seat && isUp(of)).length > clusterSize / 2;
    const isRefused = reason.code === "Refused";
    // The cluster waits for another store in this seat.
    if (reason.code === "Closed" || (isRefused && this.#plan.memory && hasQuorum)) return;
    if (removals.has(reason)) {
      this.#wanted.delete(node.seat);
    } else if (reason.code === "Outdated" || (isRefused && this.#held.length === 0 && !hasQuorum)) {
      this.#tab.leave(reason);
    } else if (!this.#tab.leaving.aborted && !this.#mayTryAgain(node, reason)) {
      // Another tab may have more luck.
      leaveOut(node.seat, reason);
      this.#wanted.delete(node.seat);
      if (this.#wanted.size === 0 && this.#held.length === 0 && !hasQuorum) this.#tab.leave(reason);
    }
  }

  /** Whether the seat's store is opened again: the browser may have closed it for no reason that lasts. */
  #mayTryAgain({ seat, isUnopened, storeEnd, status }, reason) {
    if (reason.code !== "Storage" || (isUnopened && storeEnd !== CLOSED)) return false;
    if (storeEnd === CLOSED && status) return true;
    const isRecent = Date.now() < this.#failed.get(seat) + PAUSE;
    this.#failed.set(seat, Date.now());
    return !isRecent;
  }

  /** Gives one of these seats up, if this tab has another. */
  async #give(wanted) {
    const node = this.#held.slice(1).find(({ seat }) => wanted.includes(seat));
    await node?.leave();
    this.#held = this.#held.filter((other) => other !== node);
  }
}
