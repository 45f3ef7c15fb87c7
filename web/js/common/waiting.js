// Ways to wait that can be given up.

import { throwUncaught } from "./errors.js";

/** The functions that wait for each signal. They share a listener, because Node warns of a leak at more than ten. */
const listeners = new WeakMap();

function dispatch({ target }) {
  const all = listeners.get(target);
  listeners.delete(target);
  for (const listener of all) {
    try {
      listener(target.reason);
    } catch (error) {
      throwUncaught(error);
    }
  }
}

/** Calls a function when one of these signals is aborted, with its reason. Returns the function that stops listening. */
export function onAbort(signals, call) {
  const listener = (reason) => call(reason);
  const stops = signals.map((signal) => {
    if (!signal || signal.aborted) return undefined;
    const all = listeners.get(signal) ?? new Set();
    if (all.size === 0) signal.addEventListener("abort", dispatch, { once: true });
    listeners.set(signal, all.add(listener));
    return () => all.delete(listener) && all.size === 0 && signal.removeEventListener("abort", dispatch);
  });
  const aborted = signals.find((signal) => signal?.aborted);
  if (aborted) call(aborted.reason);
  return () => stops.forEach((stop) => stop?.());
}

/** The outcome of a promise, or the reason of a signal that is aborted before. */
export function unlessAborted(promise, ...signals) {
  let stop;
  return new Promise((resolve, reject) => {
    stop = onAbort(signals, reject);
    Promise.resolve(promise).then(resolve, reject);
  }).finally(() => stop());
}

/** Resolves to the reason of the first of these signals that is aborted. */
export const firstAborted = (...signals) => unlessAborted(new Promise(() => {}), ...signals).catch((reason) => reason);

/** Tells those who wait for a condition that it may have come true. */
export class Changes {
  #waiting = new Set();

  notify() {
    for (const look of [...this.#waiting]) look();
  }

  /** Resolves to what `find` finds, once that is truthy. A wait that is aborted leaves nothing behind. */
  async until(find, ...signals) {
    let look;
    const found = new Promise((resolve) => {
      look = () => [find()].filter(Boolean).forEach(resolve);
    });
    this.#waiting.add(look);
    look();
    try {
      return await unlessAborted(found, ...signals);
    } finally {
      this.#waiting.delete(look);
    }
  }
}

/** Lets the browser do what is waiting already, such as to deliver messages. */
export function nextTurn() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(0);
    // An open port is kept even if nothing refers to it.
  }).then(() => port1.close());
}
