// Starts a member from a host's plan.

import { renewLocks } from "../browser/lock_manager.js";
import { tryLowest } from "../browser/seat_locks.js";
import { ignore } from "../common/errors.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { endAbandoned } from "./held.js";
import { findAdvice } from "./origin.js";
import { leaveOut } from "./seats.js";
import { Tab } from "./tab.js";

let hasAskedToPersist = false;

/**
 * Among tabs, and beside a spare, the node for calls has no seat: see `seats.js`. Otherwise it takes a free seat, if
 * there is one. A seat whose store cannot be opened is skipped, unless it is the last.
 *
 * @param {ReturnType<typeof import("./plan.js").makePlan> & Record<string, unknown>} plan
 * @param {(AbortSignal | undefined)[]} signals
 */
export async function start(plan, signals) {
  if (plan.locksSeats && !plan.memory && plan.seats.length > 0 && plan.persist) askToPersist();
  const takesSeat = plan.locksSeats && !plan.tabs && !plan.isSpare;
  const replaced = takesSeat ? await unlessAborted(renewLocks(), ...signals) : undefined;
  for (let others = plan.seats; ; ) {
    const lock = takesSeat ? await tryLowest(plan.name, others) : undefined;
    others = others.filter((/** @type {number} */ seat) => seat !== lock?.seat);
    const tab = new Tab(plan);
    // If the caller gives up meanwhile, the node must end, and leave its store to the caller's next try.
    const stop = onAbort(signals, () => (tab.leave(), tab.node?.stop()));
    // The seat's lock is of that set, even if the tab then finds a later one.
    onAbort([tab.leaving], onAbort([replaced], (/** @type {unknown} */ reason) => tab.leave(reason)));
    try {
      await tab.start(plan.locksSeats || plan.isSpare ? lock?.seat : plan.seats[0], lock, others);
      if (plan.tabs) endAbandoned(tab);
      if (plan.setup.ws?.length) findAdvice(tab, plan.setup.ws);
      return tab;
    } catch (/** @type {any} */ error) {
      tab.leave(error);
      if (!lock || others.length === 0 || !tab.node?.isUnopened || error.code !== "Storage") return tab.fail(error);
      leaveOut(lock.seat, error);
    } finally {
      stop();
    }
  }
}

/** Asks the browser not to evict the site's data. The user decides, so the answer does not matter here. */
function askToPersist() {
  if (!hasAskedToPersist) globalThis.navigator?.storage?.persist?.().catch(ignore);
  hasAskedToPersist = true;
}
