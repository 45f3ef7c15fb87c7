// One tab's part in a cluster: the node for its calls, its seats, and how they end.
//
// Among tabs, the node that calls go to has no seat: it goes on, with its sessions, when the tab gets a seat or gives one up.

import { compareLocks, locks, renewLocks } from "../browser/lock_manager.js";
import { agreeOnLocks } from "../browser/lock_ways.js";
import { afterFreeze, onFreeze, onHide, restored } from "../browser/page.js";
import { clock } from "../common/clock.js";
import { PaxosError, closed, ignore } from "../common/errors.js";
import { Changes, onAbort, unlessAborted } from "../common/waiting.js";
import { Room } from "../storage/room.js";
import { SiteData } from "../storage/site_data.js";
import { follow, iterate, settle, toError } from "./calls.js";
import { addCause, isAboutLimit } from "./causes.js";
import { abandon } from "./held.js";
import { Node } from "./node.js";
import { Seats } from "./seats.js";
import { Spare } from "./spare.js";

/** The turns of microtasks that a page has for its goodbyes when it is left. */
const TURNS = 32;

/** How long joining waits for the node's record in `ended.js`, in milliseconds. */
const ENTERING = 3_000;

/** The default of `maxValue`, in bytes. */
const MAX_VALUE = 1 << 20;

export class Tab {
  /** @type {Node} The node that calls go to. */
  node;
  /** @type {Seats | undefined} */
  seats;
  /** @type {Spare | undefined} */
  spare;
  /** @type {import("../tabs/queue.js").Queue | undefined} */
  queue;
  /** @type {SiteData | undefined} */
  siteData;
  /** @type {import("../common/drain.js").Drain} Set by its `Cluster`. */
  drain;
  /** @type {Room | undefined} */
  #room;
  /** Set once the page was left. Resolves if it is restored. */
  #restored;
  hasJoined = false;
  /** Resolves, once all nodes have ended, to the reason. */
  closed;
  hasEnded = false;
  /** Whether it left because the application asked it to. */
  hasQuit = false;
  isFrozen = false;
  /** Whether calls to a leader may reach it. */
  hasCampaigned = false;
  /** Notified when any of this changes, and `version` counts that. */
  changes = new Changes();
  version = 0;
  /** What may be wrong, where no seat is reached. */
  advice;
  /** The sessions that JavaScript has, by their ids, and all that is held or waited for. So garbage collection ends none of them. */
  sessions = new Map();
  holdings = new Set();
  lockRequests = new Set();

  #leaving = new AbortController();
  #over = new AbortController();

  constructor(plan) {
    this.plan = plan;
    /** Aborted when the tab begins to leave, with the reason. */
    this.leaving = this.#leaving.signal;
    // This listener comes before those of the transports, since a goodbye needs their links.
    onHide((event) => this.#hide(event), this.#over.signal);
    onFreeze((isFrozen) => this.#freeze(isFrozen), this.#over.signal);
    // A request that is sent to a frozen leader fails only when its link closes.
    afterFreeze(() => this.hasCampaigned && this.node.tabLinks?.hangUp(), this.#over.signal);
  }

  /** Starts the node for calls: in a seat, whose lock it may have, or without one. Then it waits for one of the `others`. */
  async start(seat, lock, others) {
    try {
      const used = locks();
      if (this.plan.locksSeats) await agreeOnLocks(this);
      if (this.plan.usesSiteData) {
        [this.siteData, this.#room] = [new SiteData(this), new Room(this)];
        await Promise.all([this.siteData.open(), this.#room.open()]);
      }
      if (this.plan.locksSeats) await this.#renewLocks(used);
      this.node = await Node.start(this, seat, [this.leaving]);
      if (this.node.lockName) compareLocks(this.node.lockName, this.leaving);
    } catch (error) {
      lock?.release();
      this.#over.abort();
      throw error;
    }
    if (this.leaving.aborted) this.node.stop();
    if (this.plan.isSpare) this.spare = this.plan.makeSpare?.(this) ?? new Spare(this);
    else if (!seat && this.plan.locksSeats) this.seats = new Seats(this, this.plan, others);
    const seated = this.seats?.takeFirst();
    this.closed = this.#run(lock, seated);
    await seated;
    // The sessions of a node that is lost before this would last for the whole grace.
    const entered = (late) => unlessAborted(this.node.entered, late, this.leaving).catch(ignore);
    if (this.node.entered) await clock.within(ENTERING, ignore, entered);
    await this.changes.until(() => this.node.status || this.node.hasEnded);
    if (!this.node.status || this.leaving.aborted) throw await this.closed;
    this.hasJoined = true;
  }

  /** @param {LockManager} used The Web Locks with which it has begun to join. */
  async #renewLocks(used) {
    const replaced = await renewLocks(this.leaving, `paxoskv/${this.plan.name}`, this.siteData?.id);
    onAbort([this.leaving], onAbort([replaced], (reason) => this.leave(reason)));
    if (locks() !== used) await agreeOnLocks(this);
  }

  async #run(lock, seated) {
    const seats = this.spare?.hold() ?? seated?.catch((error) => this.leave(error)).then(() => this.seats?.hold());
    this.leave(await this.node.ended);
    lock?.release();
    await seats;
    await this.node.storeClosed;
    this.hasEnded = true;
    this.#over.abort();
    this.changed();
    return this.leaving.reason;
  }

  changed() {
    this.version += 1;
    this.changes.notify();
  }

  /** Leaves for that reason, or without one if the application asks for it. The first call counts. */
  leave(/** @type {any} */ reason = undefined) {
    if (this.leaving.aborted) return;
    this.hasQuit = !reason;
    reason ??= closed();
    this.node?.leave(reason);
    this.#leaving.abort(reason);
    // The goodbye goes out later than this.
    this.holdings.forEach((owner) => owner.lose("ended"));
    this.queue?.close();
    this.changed();
  }

  /** The page is left, for good or into the cache for going back. A page that comes back from there stood still while the others went on. */
  async #hide({ isTrusted }) {
    // After an event that a script has dispatched, the page goes on running.
    if (isTrusted) this.#restored ??= restored();
    this.leave(closed("this node has left the cluster on pagehide; call join again if the page is restored"));
    this.node?.leaveNow();
    // The browser sends what is posted now, even if the page never runs again. Waiting for the disk is of no use.
    for (let turn = 0; turn < TURNS; turn++) await undefined;
    [this.node, ...((this.seats ?? this.spare)?.nodes ?? [])].forEach((node) => node?.stop());
  }

  /** A frozen page can neither use what it holds nor learn of its loss, so it gives up everything without a TTL. */
  #freeze(isFrozen) {
    this.isFrozen = isFrozen;
    this.changed();
    if (!isFrozen) return;
    this.holdings.forEach((owner) => owner.lose("frozen"));
    this.lockRequests.forEach((request) => request.cancel());
    this.queue?.close();
    // A tab that is leaving has released `locks/queue`, so the lock queues of 0.1.2 tabs would wait for its nodes.
    if (this.leaving.aborted) this.seats?.nodes.forEach((node) => node.stop());
    if (this.plan.tabs && this.node) abandon(this);
  }

  /** The node that knows the cluster's state best. */
  get informed() {
    return (this.seats ?? this.spare)?.first ?? this.node;
  }

  get status() {
    return this.informed.status;
  }

  /** The first part of the ids of its sessions, where its node has no seat. */
  get id() {
    return this.node.incarnation?.split(".")[0];
  }

  /** The seat that this tab holds. */
  get seat() {
    return this.hasEnded ? undefined : (this.spare ?? this.informed).seat;
  }

  /** A status as callers get it: all seats of this tab are its own, and it says which it has taken by force. */
  show(status, asked = this.informed) {
    const isOwn = ({ seat, state }) => state === "connected" && this.seats?.nodes.some((node) => node.seat === seat);
    // A node without a seat gets its answer from a seat, which calls itself "self".
    const seen = (of) => (of.state === "self" && !asked.seat ? { ...of, state: "connected" } : of);
    const show = (of) => ({ ...of, state: isOwn(of) ? "self" : of.state, ...(this.seats?.stolen.has(of.seat) && { stolen: true }) });
    const isListed = ({ seat }) => seat <= (this.plan.lastSeat ?? Infinity);
    return { ...status, seats: status.seats.filter(isListed).map(seen).map(show) };
  }

  /** The states of the cluster, from the node of this tab that knows them best. */
  statuses(signal) {
    const read = () => {
      const value = this.status && this.show(this.status);
      const hasStore = this.spare && "hasStore" in this.spare && this.spare.hasStore;
      return { value, version: JSON.stringify([value, this.seat, hasStore]), isLast: this.hasEnded };
    };
    return follow(this.changes, read, signal);
  }

  /**
   * The error of a call that ran out of time.
   *
   * @param {string} [what] Names its key or lock.
   */
  timedOut(what) {
    const error = toError(this.informed.core.timedOut());
    return this.#explain(what ? new PaxosError(error.code, `${what}: ${error.message}`) : error);
  }

  /** Limits the wait for a call that takes no options. The call itself continues in the background. */
  withinDefault(promise) {
    const time = this.plan.defaultTimeout;
    if (time === Infinity) return promise;
    return clock.within(time, () => this.timedOut(), (late) => unlessAborted(promise, late));
  }

  /**
   * Begins a call of the node at once, and resolves to its answer.
   *
   * @param {(core: import("../glue.js").Node) => import("../glue.js").Call} begin
   */
  call(begin, ...signals) {
    return settle(() => begin(this.node.core), ...signals).catch(this.fail);
  }

  /** The node answers from its cache, which must not outlive the site's data. */
  unlessCleared = (answer) => {
    const check = () => {
      if (this.leaving.reason?.dataCleared) throw this.leaving.reason;
      return answer;
    };
    return this.siteData?.doubt?.then(check) ?? check();
  };

  /** Rejects with an error. In a page that was left it would only be logged as uncaught, so it waits for the page's return. */
  fail = async (error) => {
    // A node that has failed refuses calls a few microtasks before the tab learns why.
    if (error?.code === "Closed" && !this.leaving.aborted) await clock.sleep(0, this.leaving);
    // The application may not expect a drain. If it retries at once, it must not starve the rest of the leaving.
    else if (error?.code === "Closed" && this.drain?.signal.aborted) await clock.sleep(0);
    if (isAboutLimit(error)) await addCause(this.node?.core, error);
    if (this.#restored) await this.#restored;
    throw this.#explain(error);
  };

  /** Repeats a transaction while storage is full. */
  retry = (attempt) => (this.#room ? this.#room.retry(attempt) : attempt());

  /** Runs a function with a signal that is aborted if storage stays full. */
  guard(run) {
    return this.#room ? this.#room.guard(run) : run();
  }

  /**
   * Like `call`, but fails instead of waiting for storage space.
   *
   * @param {(core: import("../glue.js").Node) => import("../glue.js").Call} begin
   */
  request(begin, ...signals) {
    return this.guard((stall) => this.call(begin, ...signals, stall)).then(this.unlessCleared);
  }

  /**
   * Runs a write of an encoded key and value once there is space for them. `run` gets the time that is left.
   *
   * @param {{ length: number }} key
   * @param {{ length: number }} value
   * @param {(timeout: number) => Promise<any>} run
   * @param {{ timeout: number, signal?: AbortSignal }} options
   */
  admit(key, value, run, { timeout, signal }) {
    // The node refuses a value that is too large.
    if (!this.#room || value.length > (this.plan.setup.maxValue ?? MAX_VALUE)) return run(timeout);
    const end = performance.now() + timeout;
    return this.#room.admit(key.length + value.length, () => run(end - performance.now()), timeout, signal);
  }

  /**
   * The items of a stream of the node, each as `show` makes it.
   *
   * @param {(core: import("../glue.js").Node) => import("../glue.js").Items} begin
   */
  iterate(begin, signal, show = (item) => item) {
    const call = (next, ...signals) => this.call(next, ...signals).then((item) => item && show(item));
    return iterate(() => begin(this.node.core), signal, call);
  }

  /** Does a call whose outcome is of no use, until the tab leaves. */
  inBackground(begin) {
    return this.call(begin).catch(ignore);
  }

  /** If a call has failed because the node has ended, its error is the reason for that. */
  #explain(error) {
    if (!(error instanceof PaxosError)) return error;
    if (error.code === "Closed" && this.leaving.aborted) return this.leaving.reason;
    if (error.code === "Closed" && this.node?.hasEnded) return this.node.stopReason;
    const needsAdvice = error.code === "NoQuorum" && this.advice && !error.message.endsWith(this.advice);
    return needsAdvice ? new PaxosError(error.code, `${error.message}. ${this.advice}`) : error;
  }
}
