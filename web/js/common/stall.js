// Limits the wait for an event of IndexedDB, which a browser may never send.

/** Counted in ticks, so that a page which was paused does not give up on waking. The interval is in milliseconds. */
const TICKS = 30;
const INTERVAL = 10_000;

/**
 * The outcome of a promise, unless that takes five minutes. A dialog in another tab can cause a shorter delay.
 * After a stall a write may still take effect, so it must not be repeated.
 *
 * @template T
 * @param {Promise<T>} promise
 * @returns {Promise<T>}
 */
export function unlessStalled(promise) {
  return new Promise((resolve, reject) => {
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks < TICKS) return;
      clearInterval(timer);
      reject(new DOMException("IndexedDB has not answered for five minutes", "TimeoutError"));
    }, INTERVAL);
    promise.finally(() => clearInterval(timer)).then(resolve, reject);
  });
}

/** @param {unknown} error */
export const isStall = (error) => Object(error).name === "TimeoutError";
