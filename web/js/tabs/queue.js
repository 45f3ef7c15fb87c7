// Locks among tabs alone (`docs/internals/protocol.md#locks-among-tabs`).
//
// The browser puts requests in order, so a lock passes on without a round of Paxos. `queue_order.js` says when a request is granted.
// The cluster decides what the browser cannot: which fencing tokens are used up, and that the session of a silent tab has ended.

import { isFree, whenFree } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { ignore } from "../common/errors.js";
import { named, quoted } from "../common/names.js";
import { firstAborted, onAbort, unlessAborted } from "../common/waiting.js";
import { Owner } from "../member/held.js";
import { hasTtl } from "../member/tenure.js";
import { NO_NODE, leaseOf } from "../storage/queue_leases.js";
import { Rows } from "../storage/queue_rows.js";
import { claimEnded, openClaim } from "./queue_claims.js";
import { blockers, split, storedMode } from "./queue_order.js";
import { Tokens } from "./tokens.js";

/** The outcome of a request that has lost its place before its turn. It is made anew. */
const INTERRUPTED = Symbol();

/** For so many milliseconds a new monitor may take to hear that a session has ended already. */
const PATIENCE = 50;

/** Whether a row counts: its tab is there, and its monitor has not heard at once that its session has ended. */
async function isInForce(row, monitor) {
  if (monitor && row.node !== NO_NODE && (await isFree(row.node))) return false;
  const patience = monitor ? monitor.since + PATIENCE - performance.now() : 0;
  if (patience > 0) await clock.sleep(patience, row.over);
  return !row.over.aborted;
}

/** The rows before those of the requests that wait. */
const ahead = new WeakMap();

/** Names the lock of a request that has timed out, and its holders. */
function lockOf(request) {
  /** @type {any[][]} */
  const [holders] = split((ahead.get(request) ?? []).filter(({ over }) => !over.aborted));
  const names = holders.map(({ by, session }) => (by === true ? `the session ${session}` : quoted(by)));
  return named("lock", request.name) + (names.length > 0 ? `, held by ${names.join(", ")}` : "");
}

/** Resolves to the owner of a lock, or to `undefined` where it was only tried, and another has it. */
export function takeInTurn(tab, request, timeout, ...signals) {
  return clock.within(timeout, () => tab.timedOut(lockOf(request)), async (late) => {
    for (;;) {
      [...signals, late].forEach((signal) => signal?.throwIfAborted());
      const outcome = await queueOf(tab).request(request, [...signals, late]);
      if (outcome !== INTERRUPTED) return outcome;
    }
  });
}

/** Resolves to the requests of all locks: those that are `held`, and those that are `pending`. One of this tab may have no session yet. */
export function listQueue(tab, timeout, ...signals) {
  return clock.within(timeout, () => tab.timedOut(), async (late) => {
    for (;;) {
      if (tab.isFrozen) await tab.changes.until(() => !tab.isFrozen, ...signals, late);
      const listed = await tab.guard((stall) => unlessAborted(queueOf(tab).list(), ...signals, late, stall));
      if (listed) return listed;
    }
  });
}

/** @returns {Queue} */
function queueOf(tab) {
  tab.leaving.throwIfAborted();
  if (!tab.queue?.isOpen) tab.queue = new Queue(tab);
  return tab.queue;
}

/** One tab's part in the queue, until its database is closed or fails. Then all its locks and requests are lost. */
export class Queue {
  /** @type {import("../member/tab.js").Tab} */
  #tab;
  #tokens;
  #rows;
  /** The requests that have no row yet, and how many of them wait for a session. A later one must not overtake these. */
  #unwritten = new Set();
  #opening = 0;
  /** The owners of this tab's rows, by `leaseOf`. */
  #owners = new Map();
  /** The sessions that were given back in this turn of the event loop, by the names of their locks. */
  #spare = new Map();
  /** The monitors of other sessions. */
  #monitors = new Map();

  constructor(tab) {
    this.#tab = tab;
    this.#tokens = new Tokens(tab);
    this.#rows = new Rows(tab.plan.name, tab.retry, () => this.#tokens.firstUnused());
    this.#rows.onidle = () => this.#closeSpare();
    this.#rows.onend = () => {
      this.#owners.forEach((owner) => owner.lose("stored"));
      this.#closeSpare();
    };
    // That removes what tabs have left behind, also for locks that nobody asks for again.
    this.list().catch(ignore);
  }

  get isOpen() {
    return this.#rows.isOpen;
  }

  close() {
    this.#rows.close();
  }

  async request(request, signals) {
    this.#unwritten.add(request);
    try {
      const { holding, claim } = request.tenure
        ? await openClaim(this.#tab, request.tenure, signals)
        : { holding: this.#takeSpare(request.name) ?? (await this.#openSession(signals)) };
      if (holding && this.isOpen) return await this.#stand(request, holding, claim, signals);
      holding?.free();
      this.#rows.throwIfFailed();
      return INTERRUPTED;
    } finally {
      this.#unwritten.delete(request);
    }
  }

  /** Adds a row, and waits for its turn. */
  async #stand(request, holding, claim, given) {
    const [tab, { name, by, ifAvailable, steal }, session] = [this.#tab, request, decode(holding.session())];
    const node = hasTtl(session) ? NO_NODE : tab.node.lockName;
    const row = { name, ...storedMode(request), by, session, node, ...(claim && { claim }) };
    const place = this.#rows.add(row);
    let isGranted = false;
    const owner = new Owner(tab, holding, (open) => {
      this.#owners.delete(leaseOf(row));
      place.leave();
      // Another tab may be about to end the session of a lock that was lost.
      if (open && !claim && isGranted && !lost.aborted) this.#keepSpare(name, open);
      else open?.free();
    });
    this.#owners.set(leaseOf(row), owner);
    const lost = owner.held.signal;
    // A detached owner never leaves its place.
    if (claim) onAbort([lost], () => this.#owners.delete(claim.name));
    const signals = [...given, lost];
    try {
      const { rows, at } = await unlessAborted(place.entered, ...signals);
      this.#unwritten.delete(request);
      ahead.set(request, rows.slice(0, at));
      // Another tab removes a row whose session has ended.
      onAbort([rows[at].over], () => owner.lose("ended"));
      await this.#tokens.reserve(rows[at].token, ...signals);
      if (steal) await this.#depose(rows.slice(0, at), session, signals);
      else if (!(await this.#outwait(rows, at, ifAvailable, signals))) return void owner.release();
      owner.check();
      isGranted = true;
      owner.held.fencingToken = rows[at].token;
      return owner;
    } catch (error) {
      owner.release();
      this.#rows.throwIfFailed();
      // Thieves that began anew could depose one another for ever.
      if (error !== lost.reason || (steal && this.isOpen)) throw error;
      return INTERRUPTED;
    }
  }

  /** Waits until enough of the rows before the own one are over. A try resolves to `false` instead, where too many are in force. */
  async #outwait(rows, own, isTry, signals) {
    for (let some; (some = blockers(rows, own)).length > 0; ) {
      const monitors = some.map((row) => this.#monitor(row));
      if (isTry && (await Promise.all(some.map((row, at) => isInForce(row, monitors[at])))).every(Boolean)) return false;
      const reason = await firstAborted(...some.map(({ over }) => over), ...signals, ...monitors.map((of) => of?.ended));
      if (!some.some(({ over }) => over.aborted)) throw reason;
    }
    return true;
  }

  /**
   * Ends the sessions of these rows: first of those who wait, so that they do not get the lock in between.
   *
   * @param {import("../storage/queue_rows.js").Row[]} rows
   */
  async #depose(rows, own, signals) {
    const [holders, waiters] = split(rows.filter(({ over }) => !over.aborted));
    for (const some of [waiters, holders]) {
      // The given session of a waiter, or of the thief, loses only this claim.
      /** @type {(core: any, row: (typeof rows)[number]) => any} */
      const end = (core, { session, claim }) =>
        claim && (some === waiters || session === own) ? core.resignFor(claim.name, session) : core.endSession(session);
      await Promise.all(some.map((row) => this.#tab.call((core) => end(core, row), ...signals)));
      some.forEach((row) => this.#rows.remove(row));
    }
  }

  /**
   * Removes the rows of a session once that has ended. The monitor's signal `ended` is aborted then, or with the error that stops it. A row that
   * has an owner here needs none, unless it has a claim, which can be detached.
   */
  #monitor(row) {
    const [{ session, node, claim }, lease] = [row, leaseOf(row)];
    if (!claim && this.#owners.has(lease)) return undefined;
    if (!this.#monitors.has(lease)) {
      const ended = new AbortController();
      this.#monitors.set(lease, { ended: ended.signal, since: performance.now() });
      // Seats that have no link to the tab, or began long after it had crashed, would wait for the grace.
      const call = (work) => this.#tab.call(work, this.#rows.ended, ended.signal);
      const gone = new Promise((resolve) => node === NO_NODE || whenFree(node, resolve, ended.signal));
      const over = claim
        ? claimEnded(this.#tab, claim, this.#rows.ended)
        : call((core) => core.monitor(session, Infinity));
      Promise.race([over, gone.then(() => call((core) => core.endSession(session)))])
        .then(() => this.#rows.removeAllOf(lease))
        .catch((error) => error)
        .then((error) => (this.#monitors.delete(lease), ended.abort(error)));
    }
    return this.#monitors.get(lease);
  }

  /** Resolves to `undefined` where this was closed meanwhile. */
  async list() {
    const rows = await this.#rows.all();
    if (!rows) return this.#rows.throwIfFailed();
    const unwritten = [...this.#unwritten];
    const inForce = await Promise.all(rows.map((row) => isInForce(row, this.#monitor(row))));
    const locks = new Map(rows.map(({ name }) => [name, []]));
    rows.filter((_, at) => inForce[at]).forEach((row) => locks.get(row.name).push(row));
    const parts = [...locks.values()].map(split);
    return { held: parts.flatMap(([held]) => held), pending: [...parts.flatMap(([, pending]) => pending), ...unwritten] };
  }

  /** Resolves to a new session, to hold something by; to `undefined` where it was suspended at once. */
  async #openSession(signals) {
    this.#opening += 1;
    try {
      return (await this.#tab.call((core) => core.session(false, Infinity), ...signals)).hold();
    } finally {
      this.#opening -= 1;
    }
  }

  /** To end a session takes a round of Paxos. So a tab that asks for the same lock again at once goes on with the same one. */
  #keepSpare(name, holding) {
    this.#spare.get(name)?.free();
    this.#spare.set(name, holding);
  }

  #takeSpare(name) {
    const holding = this.#spare.get(name);
    if (this.#opening > 0 || !holding?.isHeld()) return undefined;
    this.#spare.delete(name);
    return holding;
  }

  #closeSpare() {
    this.#spare.forEach((holding) => holding.free());
    this.#spare.clear();
  }
}
