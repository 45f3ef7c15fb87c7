// The option `leaveOnSignal`: SIGTERM and SIGINT drain the instances, and then end the process as they would have.

import { constants } from "node:os";
import process from "node:process";

import { ignore } from "../common/errors.js";

/** @typedef {"SIGTERM" | "SIGINT"} Signal */
/** @typedef {{ drain: () => unknown, leave: () => Promise<unknown>, closed: Promise<unknown> }} Leaver */

/** @type {Signal[]} */
const SIGNALS = ["SIGTERM", "SIGINT"];

/** Signals within this many milliseconds count as one. npm forwards a Ctrl-C that the terminal has already sent. */
const ECHO = 100;

/** How long a signal that was raised again gets to end the process, in milliseconds. Process 1 ignores it. */
const LAST_WAIT = 1000;

/** Copies of this package share one `Shutdown`, or each would take the other's listener for the application's. */
const SHARED = Symbol.for("paxoskv.leaveOnSignal");

/** The listeners of the package `signal-exit`, which many tools load. They end the process only if they are alone. */
function passiveListeners() {
  const emitters = [Object(globalThis)[Symbol.for("signal-exit emitter")], Object(process).__signal_exit_emitter__];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

/** @param {any} thrown Whether a call or a task has failed only because its instance is leaving. */
const isFromLeaving = (thrown) =>
  [thrown, thrown?.cause].some((error) => error?.name === "PaxosError" && /^(Closed|LeaseEnded)$/.test(error.code));

class Shutdown {
  /** @type {Set<Leaver>} */
  #instances = new Set();
  /** @type {number | undefined} When the first signal came, while the instances are leaving. */
  #since;
  /** @type {Signal | undefined} The signal to raise afterwards, unless the application handles it. */
  #fatal;
  #listeners = SIGNALS.map((signal) => /** @type {const} */ ([signal, () => this.#receive(signal)]));

  /** @param {Leaver} instance */
  add(instance) {
    // These go first, so that they still count a listener that the application has added with `once`.
    if (this.#isUnused) for (const [signal, listener] of this.#listeners) process.prependListener(signal, listener);
    this.#instances.add(instance);
    instance.closed.then(() => {
      this.#instances.delete(instance);
      if (this.#isUnused) this.#unlisten();
    });
  }

  get #isUnused() {
    return this.#instances.size === 0 && this.#since === undefined;
  }

  #unlisten() {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }

  /** @param {Signal} signal */
  #receive(signal) {
    const isFatal = process.listenerCount(signal) <= 1 + passiveListeners();
    if (this.#since === undefined) {
      [this.#since, this.#fatal] = [performance.now(), isFatal ? signal : undefined];
      this.#leave();
    } else if (isFatal && performance.now() - this.#since > ECHO) this.#raise(signal);
  }

  async #leave() {
    process.on("uncaughtException", this.#onUncaught);
    while (this.#instances.size > 0) {
      const instances = [...this.#instances];
      // A holder may need the votes of the other instances, so none leaves until all have drained.
      await Promise.all(instances.map(({ drain }) => drain()));
      await Promise.all(instances.map(({ leave }) => leave().catch(ignore)));
      // The errors of the last calls are reported meanwhile.
      await new Promise((resolve) => setTimeout(resolve));
    }
    if (this.#fatal) return this.#raise(this.#fatal);
    process.off("uncaughtException", this.#onUncaught);
    this.#since = undefined;
    this.#unlisten();
  }

  /**
   * A waiting `lock` rejects during the drain. If nothing catches that, the crash would cut the holders short.
   *
   * @param {unknown} error
   */
  #onUncaught = (error) => {
    if (isFromLeaving(error) || process.listenerCount("uncaughtException") > 1) return;
    process.off("uncaughtException", this.#onUncaught);
    process.nextTick(() => {
      throw error;
    });
  };

  /** @param {Signal} signal */
  #raise(signal) {
    this.#unlisten();
    setTimeout(() => process.exit(128 + constants.signals[signal]), LAST_WAIT);
    process.kill(process.pid, signal);
  }
}

/** @param {Leaver} instance */
export function leaveOnSignal(instance) {
  (Object(globalThis)[SHARED] ??= new Shutdown()).add(instance);
}
