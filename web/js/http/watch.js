// Watches of "paxoskv/http": reconnecting, the order of states, and reports about the quorum.

import { DISPOSE } from "../common/dispose.js";
import { sleep } from "../common/sleep.js";
import { onAbort } from "../common/waiting.js";
import { stream } from "./events.js";
import { RETRY } from "./nodes.js";
import { Reported } from "./reported.js";
import { HttpError, isTransient } from "./request.js";
import { REDIAL } from "./socket.js";

/**
 * @typedef {import("./nodes.js").Nodes} Nodes
 * @typedef {import("./options.js").Options} Options
 * @typedef {import("./socket.js").SharedSocket} SharedSocket
 * @typedef {import("./events.js").Command} Command
 */

/** The number of unread states from which only the latest of each key is kept. A WebSocket has no backpressure. */
const BACKLOG = 256;

/** The number of consecutive failures to connect after which the quorum counts as lost. */
const FAILURES = 3;

/** Longer keys and prefixes might exceed the limit for a message, which would close the socket for all watches. */
const LONGEST_COMMAND = 16_000;

/**
 * Makes a generator disposable, and lets `return` end it while `next` waits.
 *
 * @param {AsyncGenerator<unknown, void>} generator
 * @param {() => void} [interrupt]
 */
export function iteration(generator, interrupt) {
  const finish = generator.return.bind(generator);
  const end = (/** @type {void} */ value) => (interrupt?.(), finish(value));
  return Object.assign(generator, { return: end, [DISPOSE]: async () => void (await end()) });
}

export class Watch {
  #nodes;
  #socket;
  #command;
  #options;
  #ended = new AbortController();
  /** @type {{ error: unknown } | undefined} */
  #failure;
  /** @type {[key: string, state: unknown][]} */
  #unread = [];
  #backlog = BACKLOG;
  #wake = () => {};
  #reported = new Reported();
  /** @type {{ cluster: string | undefined } | undefined} Set once a reset is queued for `onReset`. */
  #lastReset;
  #owesReset = false;
  #connection = 0;
  #failures = 0;
  #wasOpen = false;
  #hasQuorum = true;

  /**
   * @param {Nodes} nodes
   * @param {SharedSocket} socket
   * @param {Command} subject
   * @param {Options} options
   */
  constructor(nodes, socket, subject, options) {
    this.#nodes = nodes;
    this.#socket = socket;
    // Any ID makes a prefix watch start with a reset.
    this.#command = { ...subject, bucket: options.bucket, last: options.onReset ? "0" : undefined };
    this.#options = options;
    this.states = iteration(this.#read(nodes.hasLeft || nodes.throwOnLeave), () => this.#end());
  }

  /** @param {boolean} throws Whether `leave()` fails the watch instead of just ending it. */
  async *#read(throws) {
    const [{ signal }, ended] = [this.#options, this.#ended.signal];
    signal?.throwIfAborted();
    const abort = () => this.#end({ error: signal?.reason });
    if (this.#nodes.hasLeft && !throws) return;
    this.#nodes.onLeave((error) => this.#end(throws ? { error } : undefined), ended);
    const unlisten = onAbort([signal], abort);
    this.#socket.use(ended);
    this.#run().catch((error) => this.#end({ error }));
    try {
      while (!ended.aborted) {
        if (this.#owesReset) {
          this.#owesReset = false;
          this.#options.onReset?.();
          continue;
        }
        const next = this.#unread.shift();
        if (next) yield this.#nodes.codec.entry(next[1]);
        else await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
      }
      if (this.#failure) throw this.#failure.error;
    } finally {
      unlisten();
      this.#end();
    }
  }

  /** @param {{ error: unknown }} [failure] */
  #end(failure) {
    if (!this.#ended.signal.aborted) this.#failure = failure;
    this.#ended.abort();
    this.#wake();
  }

  async #run() {
    for (const ended = this.#ended.signal; ; this.#connection++) {
      const done = new AbortController();
      const stop = () => done.abort();
      ended.addEventListener("abort", stop);
      try {
        await this.#connect(done);
      } catch (error) {
        // A new watch is refused by a full node. One that was running waits for capacity.
        if (error instanceof HttpError && (error.status === 429 ? !this.#wasOpen : !isTransient(error))) throw error;
      } finally {
        ended.removeEventListener("abort", stop);
      }
      if (++this.#failures > FAILURES) this.#report(false);
      await sleep(Math.min(RETRY * 2 ** this.#failures, 2000) * (0.5 + Math.random() / 2), ended);
    }
  }

  /** @param {AbortController} done */
  async #connect(done) {
    await this.#nodes.survey();
    const fits = JSON.stringify(this.#command).length < LONGEST_COMMAND;
    const socket = fits && (await this.#socket.get());
    if (socket) return socket.carry(this.#command, (event) => this.#receive(event), done.signal);
    // The handshake may have failed only because a node was restarting.
    const upgrade = async () => {
      for (let pause = 4 * REDIAL; ; pause = Math.min(4 * pause, 300_000)) {
        await sleep(pause, done.signal);
        if (await this.#socket.get()) return done.abort();
      }
    };
    if (fits) upgrade().catch(() => {});
    return stream(this.#nodes, this.#command, (event) => this.#receive(event), done);
  }

  /** @param {import("./socket.js").Event} event */
  #receive({ event, id, data }) {
    [this.#failures, this.#wasOpen] = [0, true];
    if (event === "quorum") this.#report(data.quorum);
    if (event === "listed") this.#vacateMissing();
    if (event === "reset") this.#nodes.identity.check("the node of a watch", data.cluster);
    if (event === "reset") this.#reset();
    if (event !== "state") return;
    const key = JSON.stringify(data.key);
    const isNews = this.#reported.advance(key, data, this.#connection, this.#nodes.identity.id);
    if (!isNews || data.generation < (this.#options.from ?? 0)) return;
    this.#command.last = id;
    this.#queue(key, data);
  }

  /**
   * @param {string} key
   * @param {unknown} state
   */
  #queue(key, state) {
    if (this.#unread.push([key, state]) > this.#backlog) {
      this.#unread = [...new Map(this.#unread)];
      this.#backlog = BACKLOG + 2 * this.#unread.length;
    }
    this.#wake();
  }

  /** Within one cluster, the reader gets only the differences from what it has. */
  #reset() {
    const cluster = this.#nodes.identity.id;
    if (this.#options.onReset && (!this.#lastReset || this.#lastReset.cluster !== cluster)) {
      [this.#reported, this.#unread, this.#lastReset, this.#owesReset] = [new Reported(), [], { cluster }, true];
      this.#wake();
    }
    this.#reported.startListing();
  }

  #vacateMissing() {
    for (const key of this.#reported.missing) this.#queue(key, this.#reported.vacate(key));
  }

  /** @param {boolean} hasQuorum */
  #report(hasQuorum) {
    if (hasQuorum === this.#hasQuorum || this.#ended.signal.aborted) return;
    this.#hasQuorum = hasQuorum;
    const { onQuorum } = this.#options;
    if (onQuorum) queueMicrotask(() => onQuorum(hasQuorum));
    else console.warn(`paxoskv: a watch has ${hasQuorum ? "a quorum again" : "no quorum, so it may be outdated"}`);
  }
}
