// The Durable Object that holds a seat. `../workerd.d.ts` documents its methods.

/// <reference path="./runtime.d.ts" />

import { DurableObject } from "cloudflare:workers";

import { clock } from "../common/clock.js";
import { closed, ignore, invalid } from "../common/errors.js";
import { seatNumber } from "../common/options.js";
import { readCall } from "../member/call_options.js";
import { removals } from "../member/calls.js";
import { isMoved, ownSeat } from "../member/spare.js";
import { streamBackup } from "./backup.js";
import { forbidden, nameOf } from "./links.js";
import { QUOTA, quotaOf, startMember } from "./member.js";
import { readFlag, readSeatOptions } from "./options.js";
import { SqliteStore } from "./sqlite.js";

/** In milliseconds: the alarm's period, and how late it may be. Their sum is below the 70 s that eviction takes. */
const [ALARM, LATEST] = [9_000, 60_000];

/** The key of the object's `Role`. It is lost together with the votes, so an emptied object does not start itself. */
const ROLE = "paxoskv/role/1";

const NO_QUORUM = "no quorum: start the other seats; only to create a new cluster, start them with { bootstrap: true }";

/** In bytes. Reading a log takes several times its length in memory. */
const LARGE_LOG = 16 << 20;

/** The same under the default quota, which keeps a log shorter than this unless the store was larger before. */
const INHERITED_LOG = 5 * QUOTA;

const TOO_LARGE =
  "its log may soon be too large to read within Cloudflare's 128 MB of memory: erase keys, or use native nodes";

/** @typedef {{ seat: number, running: boolean, reason?: string }} Role */
/** @typedef {import("../types/workerd.js").SeatReport} SeatReport */

export class Seat extends DurableObject {
  /** Checked when the node starts, so that a misconfigured seat can still report that and be stopped. */
  #options;
  /** @type {import("./member.js").Member | undefined} */
  #member;
  /** @type {Error | undefined} Why the node is not running. Only `#maintain` and `start` try again. */
  #failure;
  /** @type {string | undefined} */
  #lastWarning;
  /** Stays set until the node restarts, because a log grows back after compaction. */
  #isLarge = false;
  #queue = Promise.resolve();
  /** Stands in for an alarm that is late or lost, while the object is in memory. */
  #onTimer = () => this.#inTurn((role) => this.#maintain(role));

  /**
   * @param {import("cloudflare:workers").ObjectState} ctx
   * @param {unknown} env
   * @param {import("../types/workerd.js").SeatOptions} options
   */
  constructor(ctx, env, options) {
    super(ctx, env);
    this.#options = options;
  }

  /** @type {(seat: number, options?: { bootstrap?: boolean }) => Promise<void>} */
  start(seat, options) {
    return this.#inTurn(async (old) => {
      const bootstrap = readFlag("start", options, "bootstrap");
      const role = { seat: seatNumber(seat, "seat"), running: true };
      if (old && old.seat !== seat) throw invalid(`seat: this object has the store of seat ${old.seat}; use another`);
      if (old?.running) await this.#restoreAlarm();
      if (!old || (bootstrap && !this.#member?.tab.status.quorum)) await this.#leave();
      await this.#run(role, bootstrap);
      if (this.#failure) throw this.#failure;
      // Without an await between them, both writes are in one transaction.
      await Promise.all([this.ctx.storage.put(ROLE, role), this.ctx.storage.setAlarm(Date.now() + ALARM)]);
    });
  }

  /** @param {{ erase?: boolean }} [options] */
  stop(options) {
    return this.#inTurn(async (role) => {
      const erase = readFlag("stop", options, "erase");
      await this.#stop(role);
      if (erase) await this.ctx.storage.deleteAll();
    });
  }

  status() {
    return this.#inTurn(async (role) => {
      await this.#wake(role);
      return { ...this.#report(role), ...(role?.running && this.#isLarge && { warning: TOO_LARGE }) };
    });
  }

  /** @param {{ timeout?: number }} [options] */
  async backup(options) {
    const { tab } = await this.#running();
    return streamBackup(tab, readCall(tab, "backup", options, "timeout").timeout);
  }

  async cluster() {
    return (await this.#running()).cluster;
  }

  /** For `links.js`. A refusal is returned, because the runtime logs each exception. */
  linkToken() {
    return this.#running().then(
      ({ links }) => (links ? { token: links.token } : { refusal: "this seat links to native nodes: join with `ws`" }),
      (error) => ({ refusal: error.message }),
    );
  }

  /** @param {Request} request */
  async fetch(request) {
    return this.#member?.links?.accept(request) ?? forbidden();
  }

  alarm() {
    return this.#inTurn(async (role) => {
      // This comes first, because the runtime retries a failed alarm only a few times.
      if (role?.running) await this.ctx.storage.setAlarm(Date.now() + ALARM);
      await this.#maintain(role);
    });
  }

  /** @param {Role | undefined} role */
  async #maintain(role) {
    if (!role?.running) return this.#leave();
    this.#setTimer();
    if (this.#member && isMoved(this.#member.tab.node)) await this.#leave();
    await this.#resume(role);
    this.#warn(role, this.#report(role).reason);
  }

  /** An alarm that is on time postpones the timer. */
  #setTimer() {
    clock.set(this.#onTimer, performance.now() + ALARM + 1_000);
  }

  /** Leaves a pending alarm alone, because frequent requests would postpone it for ever. */
  async #restoreAlarm() {
    const due = await this.ctx.storage.getAlarm();
    if (due === null || due + LATEST < Date.now()) await this.ctx.storage.setAlarm(Date.now() + ALARM);
  }

  /**
   * Runs one change of state at a time, so that two nodes never open the store.
   *
   * @type {<T>(work: (role: Role | undefined) => Promise<T>) => Promise<T>}
   */
  #inTurn(work) {
    const done = this.#queue.then(() => this.ctx.storage.get(ROLE)).then(work);
    this.#queue = done.then(ignore, ignore);
    return done;
  }

  #running() {
    return this.#inTurn(async (role) => {
      if (!role?.running) throw closed("this seat is stopped: call its method start");
      await this.#wake(role);
      if (!this.#member) throw this.#failure;
      return this.#member;
    });
  }

  /** @param {Role | undefined} role */
  async #wake(role) {
    if (role?.running && !this.#member && !this.#failure) await this.#resume(role);
  }

  /**
   * Runs a seat that was started earlier. `start` wakes no other object, since that would decide where it is created.
   *
   * @param {Role} role
   */
  async #resume(role) {
    await this.#restoreAlarm();
    const before = this.#member;
    await this.#run(role);
    if (before || !this.#member) return;
    const { links, tab } = this.#member;
    for (let above = role.seat + 1; above <= tab.status.clusterSize; above++) links?.wake(above);
  }

  /**
   * Starts the node unless it is running. Afterwards, either `#member` or `#failure` is set.
   *
   * @param {Role} role
   * @param {boolean} bootstrap Never stored, so that a restart cannot form a second cluster.
   */
  async #run(role, bootstrap = false) {
    if (this.#member) return;
    this.#setTimer();
    try {
      const options = readSeatOptions(this.#options);
      checkObject(this.ctx, options.objects, role.seat);
      this.#isLarge = false;
      const limit = quotaOf(options) > QUOTA ? LARGE_LOG : INHERITED_LOG;
      const storage = () => new SqliteStore(this.ctx.storage, (length) => length > limit && this.#warnOfSize(role));
      const member = await startMember(options.cluster, options, { ...role, bootstrap, storage });
      [this.#member, this.#failure] = [member, undefined];
      member.cluster.closed.then((/** @type {Error} */ reason) =>
        this.#inTurn(async () => this.#member === member && this.#fail(role, reason)),
      );
    } catch (error) {
      await this.#fail(role, /** @type {Error} */ (error));
    }
  }

  /** @type {(role: Role, error: Error) => Promise<void>} */
  async #fail(role, error) {
    [this.#member, this.#failure] = [undefined, error];
    this.#warn(role, error.message);
    // A store that was replaced can never vote again, so its alarm would only cost money.
    if (removals.has(error)) await this.#stop({ ...role, reason: error.message });
  }

  /** @param {Role | undefined} role */
  async #stop(role) {
    if (role) await this.ctx.storage.put(ROLE, { ...role, running: false });
    clock.clear(this.#onTimer);
    await this.ctx.storage.deleteAlarm();
    await this.#leave();
  }

  async #leave() {
    const member = this.#member;
    this.#member = undefined;
    // With a reason, the application's watches fail instead of ending silently.
    member?.tab.leave(closed());
    await member?.cluster.closed;
  }

  /** @type {(role: Role | undefined) => SeatReport} */
  #report(role) {
    if (!role?.running) return { state: "stopped", seat: role?.seat, reason: role?.reason };
    if (!this.#member) return { state: "failed", seat: role.seat, reason: this.#failure?.message };
    const { tab } = this.#member;
    const seat = ownSeat(tab.node);
    const reason = tab.advice ?? (this.#member.links && NO_QUORUM);
    if (!tab.status.quorum) return { state: "waiting", seat: seat ?? role.seat, reason };
    return { state: seat ? "voting" : "waiting", seat: seat ?? role.seat };
  }

  /** @param {Role} role */
  #warnOfSize({ seat }) {
    if (this.#isLarge) return;
    this.#isLarge = true;
    console.warn(`paxoskv: seat ${seat}: ${TOO_LARGE}`);
  }

  /** @type {(role: Role, reason: string | undefined) => void} */
  #warn({ seat }, reason) {
    if (reason && reason !== this.#lastWarning) console.warn(`paxoskv: seat ${seat} is not voting: ${reason}`);
    this.#lastWarning = reason;
  }
}

/**
 * @param {import("cloudflare:workers").ObjectState} ctx
 * @param {import("./links.js").Namespace | undefined} objects
 * @param {number} seat
 */
function checkObject({ id, storage }, objects, seat) {
  if (objects && !id.equals(objects.idFromName(nameOf(seat)))) {
    throw invalid(`seat: other members expect seat ${seat} in the object "${nameOf(seat)}" of options.objects`);
  }
  try {
    storage.sql.exec("SELECT 1");
  } catch {
    throw invalid("Seat needs SQLite storage: use new_sqlite_classes in wrangler, or enableSql in config.capnp");
  }
}
