// Limits the wait for an event of IndexedDB, which a browser may never send.

/** Counted in ticks, so that a page which was paused does not give up on waking. The interval is in milliseconds. */
const TICKS = 300;
const INTERVAL = 1_000;

/**
 * The outcome of a promise, unless that takes five minutes. A dialog in another tab can cause a shorter delay.
 * After a stall a write may still take effect, so it must not be repeated.
 *
 * @template T
 * @param {Promise<T>} promise
 * @param {() => boolean} isClosed Whether the browser has closed the connection. One more tick is enough then.
 * @returns {Promise<T>}
 */
export function unlessStalled(promise, isClosed = () => false) {
  return new Promise((resolve, reject) => {
    let [ticks, wasClosed] = [0, false];
    const timer = setInterval(() => {
      if (++ticks < TICKS && !wasClosed) return void (wasClosed = isClosed());
      clearInterval(timer);
      reject(new DOMException("IndexedDB does not answer", "TimeoutError"));
    }, INTERVAL);
    promise.finally(() => clearInterval(timer)).then(resolve, reject);
  });
}

/** @param {unknown} error */
export const isStall = (error) => Object(error).name === "TimeoutError";
