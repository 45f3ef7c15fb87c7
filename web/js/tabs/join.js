// `join`: makes this tab a part of a cluster.

import { randomHex } from "../browser/channel.js";
import { clock } from "../common/clock.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { refuseOptions } from "../common/ignored.js";
import { warnIfMixed } from "../browser/mixed_entries.js";
import { read, text } from "../common/options.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { Cluster, tabOf } from "../member/cluster.js";
import { checkEffects } from "../member/join_checks.js";
import { load, loadOnce, loadWithin } from "../member/load.js";
import { OPTIONS } from "../member/plan.js";
import { start } from "../member/start.js";
import { joinFreeSeat } from "./free_seat.js";
import { makePlan } from "./plan.js";
import { Membership } from "./membership.js";
import { fullHandleOf } from "./rejoin.js";
import { TabCluster } from "./tab_cluster.js";

/** The function `join` of one build: of its bindings, whose WebAssembly is at the address that `locate` returns. */
export function joinWith(imported, locate) {
  const loadImported = loadOnce(() => load(imported, locate));
  return (name, given) => join(name, given, checkEffects);

  async function join(name, given, check, hasChosenSeat = false, memberId = randomHex(16)) {
    // A ticket has the name.
    if (typeof name === "object" && name?.ticket !== undefined) {
      refuseOptions(given, "join({ ticket }) takes all options in its first argument");
      [name, given] = ["", name];
    }
    // A pass has no secret, so its holder is no member, and asks a node.
    if (typeof given?.ticket === "string" && given.ticket.startsWith("pass1.")) {
      const { ticket, http, ...rest } = given;
      if (name) throw invalid('name: must be "" with a pass, because the address in options.http selects the cluster');
      const { connect } = await import("../http.js");
      return connect(http ?? globalThis.location?.origin, { ...rest, pass: ticket });
    }
    if (typeof given?.ticket === "string" && /^\s*room\d+\./.test(given.ticket)) {
      throw invalid('options.ticket: this is the ticket of a room; import "paxoskv/webrtc" instead');
    }
    const isFree = given?.seat === "free";
    const options = read("join", isFree ? { ...given, seat: [] } : given, `${OPTIONS} rejoin onCleared`);
    text(name, "name");
    if (options.onCleared && !options.rejoin) throw invalid("options.onCleared: needs rejoin: true");
    if (options.rejoin) {
      const plain = { ...given, rejoin: undefined, onCleared: undefined };
      const once = async (limits, checkOnce) => {
        const cluster = await join(name, { ...plain, ...limits }, checkOnce, false, memberId);
        return { cluster, leaving: tabOf(cluster).leaving, dataId: tabOf(cluster).siteData?.id };
      };
      const again = (signal) => once({ signal, timeout: undefined }, ignore);
      return fullHandleOf(new Membership(await once({}, check), again, options));
    }
    const late = () => new PaxosError("Timeout", "timed out while joining: increase options.timeout");
    return clock.within(options.timeout, late, async (timeout) => {
      const signals = [options.signal, timeout];
      const wasm = await loadWithin(loadImported, options, timeout);
      const plan = { ...makePlan(wasm, name, options, hasChosenSeat), mayRepeatFrames: Boolean(options.links) };
      check(name, given ?? {}, plan);
      if (isFree) {
        const signal = anySignal(...signals);
        const joinWith = (more) => join(name, { ...given, ...more, signal }, ignore, true);
        return joinFreeSeat(joinWith, plan, signal, options.timeout);
      }
      const tab = await unlessAborted(start(plan, signals), ...signals);
      if (plan.tabs) warnIfMixed(name, `paxoskv-lite/${name}/presence/`).catch(ignore);
      return plan.tabs && !plan.dials ? new TabCluster(tab, memberId) : new Cluster(tab);
    });
  }
}
