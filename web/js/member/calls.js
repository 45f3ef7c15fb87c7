// The calls and streams of the WebAssembly (`src/call.rs`), as promises and async iterables.

import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { DISPOSE } from "../common/dispose.js";
import { PaxosError, ignore } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { Handle } from "./handle.js";

/** The first and the longest pause after `Overloaded`, in milliseconds. */
const [FIRST_PAUSE, LONGEST_PAUSE] = [100, 1000];

/** The errors of nodes whose stores were taken out of their seats. */
export const removals = new WeakSet();

/** An error as the WebAssembly throws it, as a `PaxosError`. Anything else stays as it is. */
export function toError(thrown) {
  if (!(thrown instanceof Uint8Array)) return thrown;
  const { code, message, isRemoved } = decode(thrown);
  const error = new PaxosError(code, message);
  if (isRemoved) removals.add(error);
  return error;
}

/** Begins a call at once, and resolves to its answer. If one of the signals is aborted first, the call is cancelled. */
export async function settle(begin, ...signals) {
  signals.forEach((signal) => signal?.throwIfAborted());
  let call;
  let stop = ignore;
  try {
    call = begin();
    // An answer that is there already counts. It may own something, such as a lock.
    stop = onAbort(signals, () => call.cancel());
    const answer = await call.result();
    return answer instanceof Uint8Array ? decode(answer) : answer;
  } catch (thrown) {
    throw thrown === undefined ? signals.find((signal) => signal?.aborted).reason : toError(thrown);
  } finally {
    stop();
    call?.free();
  }
}

/**
 * Repeats an attempt after `Overloaded` if there is a timeout. The caller must know that a repeat is safe.
 *
 * @param {any} tab
 * @param {{ timeout: number, signal?: AbortSignal }} limits
 * @param {(left: number) => Promise<any>} attempt Starts at once, and gets the time that is left.
 */
export async function retryOverloaded(tab, { timeout, signal }, attempt) {
  const end = performance.now() + timeout;
  for (let [left, pause] = [timeout, FIRST_PAUSE]; ; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
    try {
      return await attempt(left);
    } catch (error) {
      if (timeout === Infinity || error?.code !== "Overloaded") throw error;
      // Thousands of calls may pause, which is too many listeners for `tab.leaving`.
      const rest = (over) => tab.changes.until(() => tab.leaving.aborted, signal, over).catch(ignore);
      await clock.within(Math.min((pause * (1 + Math.random())) / 2, end - performance.now()), () => error, rest);
      signal?.throwIfAborted();
      if (tab.leaving.aborted) return tab.fail(tab.leaving.reason);
      left = end - performance.now();
      if (left <= 0) throw error;
    }
  }
}

/**
 * A request of the node that is safe to repeat after `Overloaded`.
 *
 * @param {any} tab
 * @param {{ timeout: number, signal?: AbortSignal }} limits
 * @param {(core: import("../glue.js").Node, left: number) => import("../glue.js").Call} begin
 */
export function timed(tab, limits, begin) {
  return retryOverloaded(tab, limits, (left) => tab.request((core) => begin(core, left), limits.signal));
}

/** An iterable for `for await`. It is its own iterator, so it can be iterated over once. */
export class Iteration extends Handle {
  #take;
  #signal;
  #left = new AbortController();
  /** The last call of `next`. Each waits for the one before. */
  #last = Promise.resolve();

  /** `take` resolves to the next item, or to `undefined` at the end. It gets signals to heed. `end` is called when no more are wanted. */
  constructor(take, signal, end = ignore) {
    super();
    [this.#take, this.#signal] = [take, signal];
    this.#left.signal.addEventListener("abort", end);
  }

  /** Aborted when no more items are wanted. */
  get ended() {
    return this.#left.signal;
  }

  async [DISPOSE]() {
    await this.return();
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  /** @returns {Promise<IteratorResult<any, undefined>>} */
  next() {
    const next = this.#last.then(() => this.#next());
    this.#last = next.then(ignore, ignore);
    return next;
  }

  /** @returns {Promise<IteratorResult<any, undefined>>} */
  async #next() {
    const left = this.#left.signal;
    try {
      [left, this.#signal].forEach((signal) => signal?.throwIfAborted());
      const value = await this.#take(left, this.#signal);
      if (value !== undefined) return { done: false, value };
    } catch (error) {
      const isLeft = left.aborted;
      this.#left.abort();
      if (!isLeft) throw error;
    }
    return this.return();
  }

  /** @returns {Promise<IteratorReturnResult<any>>} */
  async return(value) {
    this.#left.abort();
    return { done: true, value };
  }
}

/** The items of a stream of the WebAssembly. `call` settles a call. */
export function iterate(begin, signal, call = settle) {
  let items;
  try {
    items = begin();
  } catch (thrown) {
    throw toError(thrown);
  }
  const take = (...signals) => call(() => items.next(), ...signals);
  return new Iteration(take, signal, () => items.free());
}

/**
 * A state, now and as it changes. A slow reader skips states, but never the last. `read` returns the state's `value`, if there is one, a
 * `version` that is another for each change, and whether it `isLast`.
 */
export function follow(changes, read, signal) {
  let seen;
  const isNews = ({ value, version }) => value !== undefined && version !== seen;
  const take = async (...signals) => {
    await changes.until(() => isNews(read()) || read().isLast, ...signals);
    const state = read();
    if (!isNews(state)) return state.isLast ? undefined : take(...signals);
    seen = state.version;
    return state.value;
  };
  return new Iteration(take, signal);
}
