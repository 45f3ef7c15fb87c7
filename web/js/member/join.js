// `join`: makes this tab a part of a cluster.

import { clock } from "../common/clock.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { warnAllIgnored, warnIgnored } from "../common/ignored.js";
import { read, text } from "../common/options.js";
import { anySignal } from "../common/signals.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { tryLowest } from "../tabs/seat_locks.js";
import { Cluster } from "./cluster.js";
import { joinFreeSeat } from "./free_seat.js";
import { endAbandoned } from "./held.js";
import { warnAboutJoin } from "./join_warnings.js";
import { load, loadOnce, loadWithin } from "./load.js";
import { findAdvice } from "./origin.js";
import { OPTIONS, makePlan } from "./plan.js";
import { leaveOut } from "./seats.js";
import { Tab } from "./tab.js";

let hasAskedToPersist = false;

/** The function `join` of one build: of its bindings, whose WebAssembly is at the address that `locate` returns. */
export function joinWith(imported, locate, loadMissingBuild) {
  const loadImported = loadOnce(() => load(imported, locate));
  return (name, given) => join(name, given, warnAboutJoin);

  async function join(name, given, warn, hasChosenSeat = false) {
    // A ticket has the name.
    if (typeof name === "object" && name?.ticket !== undefined) {
      warnAllIgnored(given, "join({ ticket }) takes all options in its first argument");
      [name, given] = ["", name];
    }
    // A pass has no secret, so its holder is no member, and asks a node.
    if (typeof given?.ticket === "string" && given.ticket.startsWith("pass1.")) {
      const { ticket, http, ...rest } = given;
      if (name) warnIgnored("the name given to join", "with a pass, the node's address selects the cluster");
      const { connect } = await import("../http.js");
      return connect(http ?? globalThis.location?.origin, { ...rest, pass: ticket });
    }
    if (typeof given?.ticket === "string" && /^\s*room\d+\./.test(given.ticket)) {
      throw invalid('options.ticket: this is the ticket of a room; import "paxoskv/webrtc" instead');
    }
    const isFree = given?.seat === "free";
    const options = read("join", isFree ? { ...given, seat: [] } : given, OPTIONS);
    text(name, "name");
    const begin = () => loadMissingBuild?.(imported, options) ?? loadImported();
    const late = () => new PaxosError("Timeout", "timed out while joining: increase options.timeout");
    return clock.within(options.timeout, late, async (timeout) => {
      const signals = [options.signal, timeout];
      const wasm = await loadWithin(begin, options, timeout);
      const plan = makePlan(wasm, name, options, hasChosenSeat);
      warn(name, given ?? {}, plan);
      if (isFree) {
        const signal = anySignal(...signals);
        const joinWith = (more) => join(name, { ...given, ...more, signal }, ignore, true);
        return joinFreeSeat(joinWith, plan, signal, options.timeout);
      }
      return new Cluster(await unlessAborted(start(plan, signals), ...signals));
    });
  }
}

/**
 * Starts a tab's part. Among tabs, and beside a spare, its node has no seat: see `seats.js`. Else it is in a seat, if one is free. A seat whose store cannot be opened
 * is left out, if there is another.
 */
export async function start(plan, signals) {
  if (plan.locksSeats && !plan.memory && plan.seats.length > 0 && plan.persist) askToPersist();
  for (let others = plan.seats; ; ) {
    const lock = plan.locksSeats && !plan.tabs && !plan.isSpare ? await tryLowest(plan.name, others) : undefined;
    others = others.filter((seat) => seat !== lock?.seat);
    const tab = new Tab(plan);
    // If the caller gives up meanwhile, the node must end, and leave its store to the caller's next try.
    const stop = onAbort(signals, () => (tab.leave(), tab.node?.stop()));
    try {
      await tab.start(plan.locksSeats || plan.isSpare ? lock?.seat : plan.seats[0], lock, others);
      if (plan.tabs) endAbandoned(tab);
      if (plan.setup.ws.length > 0) findAdvice(tab, plan.setup.ws);
      return tab;
    } catch (error) {
      tab.leave(error);
      if (!lock || others.length === 0 || !tab.node?.isUnopened || error.code !== "Storage") return tab.fail(error);
      leaveOut(lock.seat, error);
    } finally {
      stop();
    }
  }
}

/** Asks the browser, once, not to clear the site's data when disk space is low. Its users decide, so the answer does not matter here. */
function askToPersist() {
  if (!hasAskedToPersist) globalThis.navigator?.storage?.persist?.().catch(ignore);
  hasAskedToPersist = true;
}
