// A new frame or worker that lends its Web Locks to an older realm: see `lock_manager.js`.

import { unlessAborted } from "../common/waiting.js";

/**
 * @typedef {object} Lender
 * @property {LockManager} locks Pending calls reject when the lender ends, as they do when a lock is stolen.
 * @property {AbortSignal} ended
 * @property {() => void} close
 */

/** How long a worker may take to start, in seconds. They are counted, so that a busy parent does not give up. */
const STARTING = 10;

/** Replies with `[id, kind, value]`. A second message with a request's ID withdraws it, or releases its lock. */
const SCRIPT = `const ends = new Map();
onmessage = ({ data: [id, name, options, mayAbort] }) => {
  if (name === undefined && ends.has(id)) return ends.get(id)();
  if (name === undefined) return;
  const stop = new AbortController();
  const ended = new Promise((end) => ends.set(id, () => end(stop.abort())));
  const hold = (lock) => (postMessage([id, "granted", lock && { name, mode: lock.mode }]), ended);
  const { locks } = navigator;
  (name === null ? locks.query() : locks.request(name, { ...options, ...(mayAbort && { signal: stop.signal }) }, hold))
    .then((value) => postMessage([id, "done", value]), (error) => postMessage([id, "failed", error]))
    .finally(() => ends.delete(id));
};
postMessage([]);`;

/**
 * @param {{ request(...given: any[]): Promise<unknown>, query(): Promise<unknown> }} source
 * @param {AbortController} end
 * @returns {Lender}
 */
function lend(source, end) {
  const locks = {
    request: (/** @type {unknown[]} */ ...given) => unlessAborted(source.request(...given), end.signal),
    query: () => unlessAborted(source.query(), end.signal),
  };
  return { locks: /** @type {LockManager} */ (locks), ended: end.signal, close: () => end.abort() };
}

/**
 * A frame without a source loads nothing, so no Content-Security-Policy forbids it.
 * @param {Element} parent
 */
export function frameLender(parent) {
  const end = new AbortController();
  const frame = document.createElement("iframe");
  frame.style.setProperty("display", "none", "important");
  parent.append(frame);
  end.signal.addEventListener("abort", () => queueMicrotask(() => frame.remove()));
  try {
    const view = /** @type {Window} */ (frame.contentWindow);
    // Removing the frame releases its locks, and dispatches this event first.
    view.addEventListener("pagehide", ({ persisted }) => persisted || end.abort());
    return lend(view.navigator.locks, end);
  } catch (error) {
    end.abort();
    throw error;
  }
}

/** Throws or ends in shared workers and service workers, and where a Content-Security-Policy forbids `blob:`. */
export function workerLender() {
  const end = new AbortController();
  const url = URL.createObjectURL(new Blob([SCRIPT], { type: "text/javascript" }));
  let worker;
  try {
    worker = new Worker(url);
  } finally {
    URL.revokeObjectURL(url);
  }
  let seconds = 0;
  const timer = setInterval(() => ++seconds < STARTING || end.abort(), 1_000);
  worker.onerror = (event) => (event.preventDefault(), end.abort());
  end.signal.addEventListener("abort", () => (clearInterval(timer), worker.terminate()));
  worker.addEventListener("message", () => clearInterval(timer), { once: true });
  return lend(locksOf(worker), end);
}

/** @param {Worker} worker */
function locksOf(worker) {
  /** @type {Map<number, Record<string, (value: any) => void>>} */
  const calls = new Map();
  let lastId = 0;
  worker.onmessage = ({ data: [id, kind, value] }) => {
    calls.get(id)?.[kind]?.(value);
    if (kind !== "granted") calls.delete(id);
  };
  /** @type {(name: string, options: LockOptions, task: (lock: Lock | null) => unknown) => Promise<unknown>} */
  const request = (name, { signal, ...options }, task) =>
    new Promise((resolve, failed) => {
      signal?.throwIfAborted();
      const id = ++lastId;
      const end = () => worker.postMessage([id]);
      const withdraw = () => (calls.delete(id), end(), failed(signal?.reason));
      /** @type {Promise<unknown>} */
      let outcome;
      const granted = (/** @type {Lock | null} */ lock) => {
        signal?.removeEventListener("abort", withdraw);
        (outcome = Promise.resolve(lock).then(task)).then(end, end);
      };
      signal?.addEventListener("abort", withdraw);
      calls.set(id, { granted, failed, done: () => resolve(outcome) });
      worker.postMessage([id, name, options, Boolean(signal)]);
    });
  const query = () =>
    new Promise((done, failed) => {
      calls.set(++lastId, { done, failed });
      worker.postMessage([lastId, null]);
    });
  /** @type {(name: string, options: any, task?: any) => Promise<unknown>} The options may be left out. */
  const requestWith = (name, options, task) => (task ? request(name, options, task) : request(name, {}, options));
  return { request: requestWith, query };
}
