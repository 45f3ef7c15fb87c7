// The option `onQuorum` of watches.

import { AdaptiveTimeout } from "../common/adaptive_timeout.js";
import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";

/** A shorter loss is not reported, in milliseconds: a tab has no quorum while it connects, or while seats move. */
const GRACE = 1_000;

/** How often an observer asks a seat, and how long it waits at least for the answer, in milliseconds. */
const POLL = 1_000;
const TIMEOUT = 3_000;

/** Replaces `POLL` during `GRACE`, so that short losses in a row do not look like a long one. */
const RECHECK = 200;

/** @typedef {import("./tab.js").Tab} Tab */
/** @typedef {{ watches: number, hasQuorum: boolean }} Poll */

/** @type {WeakMap<Tab, Poll>} */
const polls = new WeakMap();

/**
 * Asks a seat for as long as there are watches.
 *
 * @param {Tab} tab
 * @param {Poll} poll
 */
async function keepAsking(tab, poll) {
  polls.set(tab, poll);
  const timeout = new AdaptiveTimeout(TIMEOUT);
  let negatives = 0;
  while (poll.watches > 0 && !tab.leaving.aborted) {
    const failed = (/** @type {{ code: string }} */ { code }) => ({
      quorum: code === "Overloaded" && poll.hasQuorum,
      hasFailed: true,
    });
    const { quorum, hasFailed } = await timeout.run((time) => tab.call((core) => core.status(time))).catch(failed);
    negatives = quorum ? 0 : negatives + 1;
    // The end of a loss is noticed up to one request late, so its start counts only from the second answer.
    poll.hasQuorum = quorum || (negatives === 1 && !hasFailed);
    tab.changes.notify();
    const isInGrace = !quorum && (negatives - 1) * RECHECK <= GRACE;
    await clock.sleep(isInGrace ? RECHECK : POLL, tab.leaving);
  }
  polls.delete(tab);
}

/**
 * Returns a function that tells whether there is a quorum. An observer of native nodes cannot count its own links: it
 * may reach only one seat, or seats that have lost each other.
 *
 * @param {Tab} tab
 * @param {AbortSignal} over
 * @returns {() => boolean}
 */
function quorumOf(tab, over) {
  if (tab.node.seat || !tab.plan.dials) return () => tab.node.status.quorum;
  const poll = polls.get(tab) ?? { watches: 0, hasQuorum: true };
  poll.watches += 1;
  onAbort([over], () => (poll.watches -= 1));
  if (!polls.has(tab)) keepAsking(tab, poll);
  return () => poll.hasQuorum;
}

/** @param {boolean} hasQuorum */
function warn(hasQuorum) {
  const news = hasQuorum ? "has a quorum again" : "has no quorum and may be stale; use onQuorum to handle this";
  console.warn(`paxoskv: a watch ${news}`);
}

/**
 * Reports each loss and return of the quorum until a watch ends, and returns that watch.
 *
 * @param {Tab} tab
 * @param {import("./calls.js").Iteration} watch
 * @param {{ onQuorum?: (hasQuorum: boolean) => void, signal?: AbortSignal }} options
 */
export function withQuorum(tab, watch, { onQuorum = warn, signal }) {
  const over = new AbortController();
  const stop = onAbort([watch.ended, signal], () => over.abort());
  const current = quorumOf(tab, over.signal);
  /** @type {(wanted: boolean, late?: AbortSignal) => Promise<boolean>} */
  const until = async (wanted, late) => {
    await tab.changes.until(() => tab.leaving.aborted || current() === wanted, over.signal, late);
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
