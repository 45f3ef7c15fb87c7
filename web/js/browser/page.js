// The moments at which the page leaves the screen, for good or into the cache for going back, and at which it is frozen. A worker has no such
// moments. Each function that listens does so until its signal is aborted.

import { isWorkerd } from "../common/realms.js";

/** Firefox may take so many milliseconds to stop a script of a tab that is closed. Measured: mostly 2, and up to 15 on a busy machine. */
const INTERRUPT = 30;

function listen(event, call, capture, signal) {
  // In workerd, a global listener would outlive its request.
  if (!isWorkerd()) globalThis.addEventListener?.(event, call, { capture, signal });
}

/** Calls a function before links are taken down, so that there is something to send goodbyes on. */
export function onHide(call, signal) {
  listen("pagehide", (event) => takeTheInterrupt(event), true, signal);
  listen("pagehide", call, true, signal);
}

/** Resolves when a page that was left is restored, which may be never. */
export const restored = () => new Promise((resolve) => addEventListener("pageshow", resolve, { once: true }));

/** Calls a function after those of `onHide`: listeners that capture come first, and promises that they resolve settle in between. */
export function afterHide(call, signal) {
  listen("pagehide", call, false, signal);
}

/**
 * Waits to be stopped, so that no other script is stopped.
 *
 * When Firefox closes the last tab of a process, it stops the script that runs there, once (`dom.abort_script_on_child_shutdown`). It does so
 * shortly before or after the event that the page is hidden, and so stops the first listeners: a goodbye would end in the middle, or never
 * begin. Here that does no harm.
 */
function takeTheInterrupt({ persisted }) {
  // Other browsers say "like Gecko".
  if (persisted || !/\bGecko\//.test(navigator.userAgent)) return;
  for (const end = performance.now() + INTERRUPT; performance.now() < end; );
}

/** Calls a function with `true` when the browser is about to let the page stand still, and with `false` when it goes on. Not all browsers say so. */
export function onFreeze(call, signal) {
  // These events are the document's, and on their way there come by the window. So do an application's own of these names.
  const heed = ({ target, type }) => target === globalThis.document && call(type === "freeze");
  ["freeze", "resume"].forEach((event) => listen(event, heed, true, signal));
}

/**
 * Calls a function after those of `onFreeze`, and after the promises that they have resolved.
 * @type {(call: () => void, signal: AbortSignal) => void}
 */
export const afterFreeze = (call, signal) => globalThis.document?.addEventListener("freeze", call, { signal });

/** The work that waits while the page is frozen; none while it is not. */
let missed;
let isHeeded = false;

/**
 * A function like this one, whose calls wait while the page is frozen.
 *
 * Chromium hands messages of other tabs to a frozen page, though its timers stand still. A node that answered them would seem to be well, and
 * keep what the page can make no use of.
 */
export function whileAwake(call) {
  if (!isHeeded) {
    isHeeded = true;
    onFreeze((isFrozen) => {
      const waiting = missed ?? [];
      missed = isFrozen ? waiting : undefined;
      if (!isFrozen) waiting.forEach((work) => work());
    });
  }
  return (given) => (missed ? missed.push(() => call(given)) : call(given));
}
