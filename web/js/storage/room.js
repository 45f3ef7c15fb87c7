// Keeps seats in IndexedDB working when the site's storage is full (`docs/reference/javascript.md#browser-storage`).
//
// An acceptor cannot refuse a value for lack of space: once another has accepted it, every read of the key has to
// complete it. So a write is admitted before it is proposed. Small writes are covered by a reserve, and others need a
// probe. A store that runs out of space frees the reserve and repeats its transaction, which to the replica is only a
// slow disk.
//
// Seats also write for their own bookkeeping. An application that is still filling the storage would take a reserve
// that was freed for such a write, so a store first waits a little, unless some tab depends on it.

import { Channel } from "../browser/channel.js";
import { isFull } from "../browser/database.js";
import { acquire, held } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { PaxosError, ignore } from "../common/errors.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { prune } from "./prune.js";
import { BLOCKED, RESERVE, compact, probe, release } from "./reserve.js";
import { sealsBy } from "./seal.js";

/** Bytes that a record takes besides its key and value, roughly. */
const OVERHEAD = 100;
/** Bytes of storage that a tab's writes in flight may need without a probe. */
const UNPROBED = RESERVE / 2;
/** Writes share a probe until they need this many bytes. */
const BATCH = 16 << 20;
/** Milliseconds between a store's attempts. After the last pause it counts as stalled, and repeats that one. */
const PAUSES = [20, 80, 400, 1_000, 1_500];
/** How many attempts a store makes without the reserve while all tabs are idle, and the milliseconds between them. */
const [IDLE_ATTEMPTS, IDLE_PAUSE] = [40, 50];
/** The message that asks busy tabs to free the reserve. A boolean reports that it was freed, and whether in a stall. */
const WANTED = null;

/** @param {string} effect */
const full = (effect) =>
  new PaxosError("Storage", `storage is full (QuotaExceededError): erase keys or free disk space; ${effect}`);

/**
 * @typedef {object} Write
 * @property {number} cost In bytes of storage.
 * @property {() => Promise<unknown>} start Resolves when the write is over.
 * @property {(error: Error) => void} refuse
 */

export class Room {
  #tab;
  #name;
  #channel;
  /** How often the reserve was freed, now and when it was last seen. It exists while the two are equal. */
  #releases = 0;
  #seenAt = -1;
  /** The cost of the writes in flight that had no probe. */
  #unprobed = 0;
  /** @type {Set<Write>} In the order of their calls. */
  #waiting = new Set();
  #isAdmitting = false;
  /** @type {Set<AbortController>} The calls that fail if a store stalls. */
  #guarded = new Set();
  /** @type {(number | undefined)[]} By seat, the last log entry when it was pruned. */
  #pruned = [];

  /** @param {import("../member/tab.js").Tab} tab */
  constructor(tab) {
    this.#tab = tab;
    this.#name = `paxoskv/${tab.plan.name}/room/`;
    this.#channel = new Channel(this.#name, this.#receive.bind(this));
    onAbort([tab.leaving], () => this.#channel.close());
  }

  /** Sets the reserve aside, if it fits. */
  async open() {
    await this.#probe(0).catch(ignore);
  }

  get #seats() {
    const { plan, node } = this.#tab;
    const length = node?.status?.clusterSize || plan.size || 1;
    return plan.anySeat || plan.queues ? Array.from({ length }, (_, at) => at + 1) : plan.seats;
  }

  /**
   * Runs a write if there is space for it, and otherwise rejects with `Storage`.
   *
   * @template T
   * @param {number} length Of its key and value, in bytes.
   * @param {() => Promise<T>} run
   * @param {number} timeout Like `signal`, this limits only the wait for admission.
   * @param {AbortSignal | undefined} signal
   * @returns {Promise<T>}
   */
  async admit(length, run, timeout, signal) {
    // A seat logs a value when it is accepted and when it is chosen. One seat may still be logging the previous write.
    const cost = 2 * (this.#seats.length + 1) * (length + OVERHEAD);
    if (this.#seenAt === this.#releases && this.#waiting.size === 0 && this.#unprobed + cost <= UNPROBED) {
      this.#unprobed += cost;
      return run().finally(() => (this.#unprobed -= cost));
    }
    /** @type {Write} */
    const write = { cost, start: async () => {}, refuse: ignore };
    const started = new Promise((resolve, reject) => {
      write.refuse = reject;
      write.start = () => {
        const outcome = run();
        resolve({ outcome });
        return outcome.catch(ignore);
      };
    });
    this.#waiting.add(write);
    if (!this.#isAdmitting) this.#admitAll();
    const wait = (/** @type {AbortSignal} */ late) =>
      this.guard((stall) => unlessAborted(started, signal, late, stall));
    const admitted = clock.within(timeout, () => this.#tab.timedOut(), wait);
    return (await admitted.finally(() => this.#waiting.delete(write))).outcome;
  }

  async #admitAll() {
    this.#isAdmitting = true;
    while (this.#waiting.size > 0) {
      let sum = 0;
      await this.#admitBatch([...this.#waiting].filter(({ cost }, at) => (sum += cost) <= BATCH || at === 0));
    }
    this.#isAdmitting = false;
  }

  /**
   * Halves a batch that does not fit, so that a large write fails alone.
   * @param {Write[]} batch
   */
  async #admitBatch(batch) {
    const take = () => batch.filter((write) => this.#waiting.delete(write));
    const cost = batch.reduce((sum, write) => sum + write.cost, 0);
    // Each tab announces its need before it reads the others', so two cannot count on the same space.
    const announced = await acquire(this.#name + cost, { mode: "shared" }).catch(() => undefined);
    try {
      const fits = (await this.#fits(cost)) || (await this.#prune().then(() => this.#fits(cost)));
      if (fits) return void (await Promise.all(take().map((write) => write.start())));
    } finally {
      announced?.release();
    }
    if (batch.length === 1) return take().forEach((write) => write.refuse(full("nothing was written")));
    await this.#admitBatch(batch.slice(0, batch.length >> 1));
    await this.#admitBatch(batch.slice(batch.length >> 1));
  }

  /**
   * A probe is interrupted if a store frees the reserve. A failure that persists and is not about space is left for the
   * write itself to report.
   * @param {number} cost
   */
  async #fits(cost) {
    for (const pause of PAUSES) {
      if (this.#tab.leaving.aborted) break;
      // A small write must not fail because another tab is about to be refused a large one.
      const announced = cost > UNPROBED ? await held(this.#name) : [];
      try {
        await this.#probe(Math.max(cost, announced.reduce((sum, { rest }) => sum + Number(rest), 0)));
        break;
      } catch (error) {
        // The quota may have shrunk below the reserve, so the next small write probes too.
        this.#seenAt = -1;
        if (isFull(error)) return false;
        if (error === BLOCKED) break;
        await clock.sleep(pause, this.#tab.leaving);
      }
    }
    return true;
  }

  /** @param {number} length */
  async #probe(length) {
    const releases = this.#releases;
    await unlessAborted(probe(this.#tab.plan.name, length), this.#tab.leaving);
    this.#seenAt = releases;
  }

  async #prune() {
    const { name, wasm } = this.#tab.plan;
    for (const seat of this.#seats) {
      const pruning = prune(`paxoskv/${name}/${seat}`, sealsBy(wasm.checksum), this.#pruned[seat]);
      this.#pruned[seat] = await unlessAborted(pruning, this.#tab.leaving).catch(() => undefined);
    }
    await unlessAborted(compact(name), this.#tab.leaving).catch(ignore);
  }

  /**
   * Repeats a store's transaction until it fits. Gives up only for a tab that is joining or leaving.
   *
   * @template T
   * @param {() => Promise<T>} attempt
   * @returns {Promise<T>}
   */
  async retry(attempt) {
    for (let failures = 0; ; failures++) {
      const isStalled = failures >= PAUSES.length;
      try {
        return await (failures === 0 ? this.#retryWhileIdle(attempt) : attempt());
      } catch (error) {
        if (!isFull(error) || this.#tab.leaving.aborted || (isStalled && !this.#tab.hasJoined)) throw error;
      }
      this.#release(isStalled);
      if (failures === 2) this.#prune();
      await clock.sleep(PAUSES[failures] ?? PAUSES.at(-1), this.#tab.leaving);
    }
  }

  /**
   * @template T
   * @param {() => Promise<T>} attempt
   * @returns {Promise<T>}
   */
  async #retryWhileIdle(attempt) {
    const releases = this.#releases;
    for (let attempts = 1; ; attempts++) {
      try {
        return await attempt();
      } catch (error) {
        if (!isFull(error) || !this.#isIdle || this.#releases !== releases || attempts === IDLE_ATTEMPTS) throw error;
      }
      this.#channel.post(WANTED);
      this.#receive(WANTED);
      await clock.sleep(IDLE_PAUSE, this.#tab.leaving);
    }
  }

  /** Whether this tab has no call or session that needs the seats. Those of Rust and of other devices are unknown. */
  get #isIdle() {
    const { plan, hasJoined, leaving, sessions, holdings } = this.#tab;
    const isKnown = plan.queues && !plan.isRust && hasJoined && !leaving.aborted;
    return isKnown && this.#guarded.size + sessions.size + holdings.size === 0;
  }

  /** @param {boolean | typeof WANTED} message */
  #receive(message) {
    if (message !== WANTED) return this.#noteFull(message);
    // Storage is full, so even a small write needs a probe.
    this.#seenAt = -1;
    if (!this.#isIdle) this.#release(false);
  }

  /** @param {boolean} isStalled */
  #release(isStalled) {
    release(this.#tab.plan.name);
    this.#channel.post(isStalled);
    this.#noteFull(isStalled);
  }

  /** @param {boolean} isStalled */
  #noteFull(isStalled) {
    this.#releases += 1;
    if (isStalled) this.#guarded.forEach((call) => call.abort(full("a write may still take effect")));
  }

  /**
   * Runs a call with a signal that is aborted if a store of any tab stalls.
   *
   * @template T
   * @param {(stall: AbortSignal) => Promise<T>} run
   */
  async guard(run) {
    const call = new AbortController();
    this.#guarded.add(call);
    try {
      return await run(call.signal);
    } finally {
      this.#guarded.delete(call);
    }
  }
}
