// Timers that keep their pace in a hidden page.
//
// Chromium runs a hidden page's timer only once a minute if it is an interval, or was set by a chain of five timers.
// Others are at most a second late. So these call their action from a message, which ends the chain. A worker, as in
// `common/clock.js`, would need a Content-Security-Policy that allows it, and a bundler that can emit its file.

import { nextTurn } from "../common/waiting.js";

/**
 * Like `setTimeout`, but returns the function that cancels it.
 *
 * @type {(milliseconds: number, action: () => unknown) => () => void}
 */
export function once(milliseconds, action) {
  let isCancelled = false;
  const run = () => isCancelled || action();
  // jsdom has a document, but no channels.
  const isPage = globalThis.document && globalThis.MessageChannel;
  const timer = setTimeout(() => (isPage ? nextTurn().then(run) : run()), milliseconds);
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

/**
 * Like `setInterval`, but returns the function that cancels it.
 *
 * @type {(milliseconds: number, action: () => unknown) => () => void}
 */
export function every(milliseconds, action) {
  const tick = () => {
    cancel = once(milliseconds, tick);
    action();
  };
  let cancel = once(milliseconds, tick);
  return () => cancel();
}
