// Locks among tabs alone (`docs/protocol.md`, "Locks among tabs alone").
//
// The browser puts requests in order, so a lock passes on without a round of Paxos. A request is granted once all earlier ones that conflict with
// it are over. The cluster decides what the browser cannot: which fencing tokens are used up, and that the session of a silent tab has ended.

import { clock } from "./clock.js";
import { decode } from "./decode.js";
import { ignore } from "./errors.js";
import { Owner } from "./held.js";
import { Rows } from "./queue_rows.js";
import { Tokens } from "./tokens.js";
import { firstAborted, onAbort, unlessAborted } from "./waiting.js";
import { isFree } from "./web_locks.js";

/** What comes of a request that has lost its place before its turn. It is made anew. */
const INTERRUPTED = Symbol();

const conflict = (one, other) => one.mode === "exclusive" || other.mode === "exclusive";

/** Of the rows of one lock, in their order: those whose turn it is, and the rest. */
function split(rows) {
  const waiting = rows.findIndex((row, at) => at > 0 && conflict(rows[0], row));
  return waiting < 0 ? [rows, []] : [rows.slice(0, waiting), rows.slice(waiting)];
}

export class Queue {
  /** Whether its database is closed. All its requests are lost then, and the next one needs a new queue. */
  hasEnded = false;

  /** @type {import("./tab.js").Tab} */
  #tab;
  #tokens;
  #rows;
  #owners = new Set();
  /** The sessions that were given back in this turn of the event loop, by the names of their locks. */
  #spare = new Map();
  /** How many requests wait for a session. A later one must not overtake them. */
  #opening = 0;
  /** Sessions of other tabs, each with a signal that is aborted when it has ended. */
  #monitors = new Map();

  constructor(tab) {
    this.#tab = tab;
    this.#tokens = new Tokens(tab);
    this.#rows = new Rows(tab.plan.name, () => this.#tokens.firstUnused());
    this.#rows.onidle = () => this.#closeSpare();
    this.#rows.onend = () => {
      this.hasEnded = true;
      this.#owners.forEach((owner) => owner.lose("stored"));
      this.#closeSpare();
    };
    tab.closed.then(() => this.#rows.close());
    // That removes what tabs have left behind, also for locks that nobody asks for again.
    this.list().catch(ignore);
  }

  /** Resolves to the owner of a lock, or to `undefined` where it was only tried, and another has it. */
  static take(tab, request, timeout, ...signals) {
    return clock.within(timeout, () => tab.timedOut(), async (late) => {
      for (;;) {
        [tab.leaving, ...signals, late].forEach((signal) => signal?.throwIfAborted());
        const outcome = await Queue.of(tab).#request(request, [...signals, late]);
        if (outcome !== INTERRUPTED) return outcome;
      }
    });
  }

  /** @returns {Queue} */
  static of(tab) {
    tab.leaving.throwIfAborted();
    if (!tab.queue || tab.queue.hasEnded) tab.queue = new Queue(tab);
    return tab.queue;
  }

  async #request({ name, mode, by, ifAvailable, steal }, signals) {
    const tab = this.#tab;
    const holding = this.#takeSpare(name) ?? (await this.#openSession(signals));
    if (!holding || this.hasEnded || tab.isFrozen) return holding?.free(), INTERRUPTED;
    const place = this.#rows.add({ name, mode, by, session: decode(holding.session()), node: tab.node.lockName });
    const owner = new Owner(tab, holding, (spare) => {
      this.#owners.delete(owner);
      place.leave();
      if (spare) this.#keepSpare(name, spare);
    });
    this.#owners.add(owner);
    const lost = owner.held.signal;
    try {
      const { rows, at } = await unlessAborted(place.entered, ...signals, lost);
      // A thief has removed it.
      onAbort([rows[at].over], () => owner.lose("ended"));
      await this.#tokens.reserve(rows[at].token, ...signals, lost);
      if (steal) await this.#depose(rows.slice(0, at), [...signals, lost]);
      else if (!(await this.#outwait(rows, at, ifAvailable, [...signals, lost]))) return void owner.release();
      owner.check();
      owner.held.fencingToken = rows[at].token;
      return owner;
    } catch (error) {
      owner.release().catch(ignore);
      // Thieves that began anew could depose one another for ever.
      if (error !== lost.reason || (steal && !tab.isFrozen && !tab.leaving.aborted)) throw error;
      return INTERRUPTED;
    }
  }

  /** Waits until the rows before this one that conflict with it are over. A try waits only for those of tabs that are gone, or resolves to `false`. */
  async #outwait(rows, own, isTry, signals) {
    // From the back, so that a request that ends wakes only the next one.
    for (let at = own - 1; at >= 0; at--) {
      const row = rows[at];
      if (row.over.aborted || !conflict(row, rows[own])) continue;
      const ended = this.#monitor(row);
      if (isTry && !(await isFree(row.node)) && !row.over.aborted) return false;
      const reason = await firstAborted(row.over, ended, ...signals);
      if (!row.over.aborted) throw reason;
    }
    return true;
  }

  /** Ends the sessions of these rows: first of those who wait, so that they do not get the lock in between. */
  async #depose(rows, signals) {
    for (const some of split(rows.filter(({ over }) => !over.aborted)).reverse()) {
      await Promise.all(some.map(({ session }) => this.#tab.call((core) => core.endSession(session), ...signals)));
      some.forEach((row) => this.#rows.remove(row));
    }
  }

  /** Removes the rows of a session once that has ended, and aborts the signal then, or with the reason why it cannot. This tab removes its own. */
  #monitor({ session, node }) {
    if (node === this.#tab.node.lockName) return undefined;
    if (!this.#monitors.has(session)) {
      const over = new AbortController();
      this.#monitors.set(session, over.signal);
      // Seats that began long after a tab had crashed do not know of it, and would wait for the grace.
      isFree(node)
        .then((isGone) => this.#tab.call((core) => (isGone ? core.endSession(session) : core.monitor(session, Infinity))))
        .then(() => this.#rows.removeAllOf(session))
        .then(ignore, (error) => error)
        .then((error) => (this.#monitors.delete(session), over.abort(error)));
    }
    return this.#monitors.get(session);
  }

  /** The rows of all locks: those that are `held`, and those that are `pending`. */
  async list() {
    const rows = await this.#rows.all();
    const gone = new Set();
    await Promise.all([...new Set(rows.map(({ node }) => node))].map(async (node) => (await isFree(node)) && gone.add(node)));
    const locks = new Map();
    for (const row of rows.filter(({ over }) => !over.aborted)) {
      if (gone.has(row.node)) this.#monitor(row);
      else if (locks.has(row.name)) locks.get(row.name).push(row);
      else locks.set(row.name, [row]);
    }
    const parts = [...locks.values()].map(split);
    return { held: parts.flatMap(([held]) => held), pending: parts.flatMap(([, pending]) => pending) };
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
    if (this.hasEnded) return holding.free();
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
