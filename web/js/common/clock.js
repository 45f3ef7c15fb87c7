// The clock.
//
// Browsers run a hidden page's `setTimeout` once a second, later once a minute. They do not slow down a worker's. So the timer of a page runs
// in a worker. Where the page may not have one, and in workers, `setTimeout` has to do.
//
// There is one timer, however many nodes use it. It is set only where a function is due before it fires next, since most are cleared long
// before they are due.

import { isWorkerd } from "./realms.js";
import { onAbort } from "./waiting.js";

/** Posts 1 once it runs, and then 0 each time that the time is over that was posted to it last. */
const SCRIPT = "let t;onmessage=e=>{clearTimeout(t);t=setTimeout(()=>postMessage(0),e.data)};postMessage(1)";

/** A blob needs no download and no bundler. A file needs no `blob:` in the page's Content-Security-Policy. */
const WORKERS = [
  () => new Worker(URL.createObjectURL(new Blob([SCRIPT], { type: "text/javascript" }))),
  () => new Worker(new URL("clock_worker.js", import.meta.url)),
];

/** The longest time that the timer is set to; it is set again then. Browsers count in 32 bits. */
const LONGEST = 24 * 60 * 60 * 1000;

class Clock {
  /** Functions, and when they are due. */
  #alarms = new Map();
  /** When the timer fires, at the latest. */
  #setTo = Infinity;
  #timeout;
  /** The worker, once it runs. */
  #worker;
  #workers = [...WORKERS];
  #hasBegun = false;

  /** Calls a function once `performance.now()` has come to a moment. */
  set(call, at) {
    if (!this.#hasBegun && globalThis.document) this.#startWorker();
    this.#hasBegun = true;
    this.#alarms.set(call, at);
    if (at < this.#setTo) this.#setTimer(at);
  }

  clear(call) {
    this.#alarms.delete(call);
    // A timeout would keep a process of Node alive.
    if (this.#alarms.size === 0 && !this.#worker) this.#fire();
  }

  /** Resolves after so many milliseconds, or when a signal is aborted. */
  sleep(time, signal) {
    return new Promise((resolve) => {
      const wake = () => {
        this.clear(wake);
        stop();
        resolve(undefined);
      };
      const stop = onAbort(signal?.aborted ? [] : [signal], wake);
      this.set(wake, signal?.aborted ? 0 : performance.now() + time);
    });
  }

  /** Does some work, whose signal is aborted after so many milliseconds with the error that `late` makes. */
  async within(time, late, work) {
    const over = new AbortController();
    const abort = () => over.abort(late());
    if (time < Infinity) this.set(abort, performance.now() + time);
    try {
      return await work(over.signal);
    } finally {
      this.clear(abort);
    }
  }

  #startWorker() {
    const start = this.#workers.shift();
    if (!start) return;
    try {
      const worker = start();
      worker.onmessage = () => {
        this.#worker = worker;
        this.#fire();
      };
      worker.onerror = (event) => {
        // The page does without it, so this is no error of the page.
        event.preventDefault();
        worker.terminate();
        this.#worker = undefined;
        this.#fire();
        this.#startWorker();
      };
    } catch {
      this.#startWorker();
    }
  }

  #setTimer(at) {
    const now = performance.now();
    const pause = Math.min(Math.max(at - now, 0), LONGEST);
    this.#setTo = now + pause;
    clearTimeout(this.#timeout);
    // A fraction would be cut off, and the timer would fire too early.
    if (this.#worker) this.#worker.postMessage(Math.ceil(pause));
    else this.#timeout = setTimeout(() => this.#fire(), Math.ceil(pause));
  }

  #fire() {
    const now = performance.now();
    clearTimeout(this.#timeout);
    // Functions that are set meanwhile find the timer busy.
    this.#setTo = -Infinity;
    let next = Infinity;
    for (const [call, at] of this.#alarms) {
      if (at <= now && this.#alarms.delete(call)) call();
    }
    for (const at of this.#alarms.values()) next = Math.min(next, at);
    this.#setTo = Infinity;
    if (next < Infinity) this.#setTimer(next);
  }
}

/** In workerd a timer belongs to the request or object that set it, and ends with it. So no timer is shared. */
class WorkerdClock extends Clock {
  #timers = new WeakMap();

  set(call, at) {
    this.clear(call);
    const fire = () => (performance.now() < at ? this.set(call, at) : call());
    this.#timers.set(call, setTimeout(fire, Math.ceil(Math.min(Math.max(at - performance.now(), 0), LONGEST))));
  }

  clear(call) {
    if (this.#timers.has(call)) clearTimeout(this.#timers.get(call));
    this.#timers.delete(call);
  }
}

/** The clock of this window or worker. */
export const clock = isWorkerd() ? new WorkerdClock() : new Clock();
