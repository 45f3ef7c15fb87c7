// The option `onQuorum` of watches.

import { clock } from "./clock.js";
import { ignore } from "./errors.js";
import { onAbort } from "./waiting.js";

/** A shorter loss is not reported, in milliseconds: a tab has no quorum while it connects, or while seats move. */
const GRACE = 1_000;

/** @param {boolean} hasQuorum */
function warn(hasQuorum) {
  const news = hasQuorum ? "has a quorum again" : "has no quorum and may be stale; use onQuorum to handle this";
  console.warn(`paxoskv: a watch ${news}`);
}

/**
 * Reports each loss and return of the quorum until a watch ends, and returns that watch.
 *
 * @param {import("./tab.js").Tab} tab
 * @param {import("./calls.js").Iteration} watch
 * @param {{ onQuorum?: (hasQuorum: boolean) => void, signal?: AbortSignal }} options
 */
export function withQuorum(tab, watch, { onQuorum = warn, signal }) {
  const over = new AbortController();
  const stop = onAbort([watch.ended, signal], () => over.abort());
  /** @type {(wanted: boolean, late?: AbortSignal) => Promise<boolean>} */
  const until = async (wanted, late) => {
    await tab.changes.until(() => tab.leaving.aborted || tab.node.status.quorum === wanted, over.signal, late);
    tab.leaving.throwIfAborted();
    return true;
  };
  // An error of the callback is uncaught, like that of an event listener, and does not end the reports.
  const report = (/** @type {boolean} */ hasQuorum) =>
    queueMicrotask(() => over.signal.aborted || tab.leaving.aborted || onQuorum(hasQuorum));
  const follow = async () => {
    while (await until(false)) {
      if (await clock.within(GRACE, ignore, until.bind(null, true)).catch(ignore)) continue;
      report(false);
      await until(true);
      report(true);
    }
  };
  follow().catch(stop);
  return watch;
}
