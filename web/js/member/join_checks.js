// Refuses options of `join` that would have no effect.

import { invalid } from "../common/errors.js";
import { isGiven } from "../common/ignored.js";
import { quoted } from "../common/names.js";

/**
 * @param {string} name
 * @param {Record<string, any>} given The options as the caller wrote them.
 * @param {ReturnType<typeof import("./plan.js").makePlan>} plan
 */
export function checkEffects(name, given, plan) {
  const { ws = [], libp2p = [] } = plan.setup;
  const hasSeat = plan.seats.length > 0 || given.seat === "free";
  const hasNoDatabase = !hasSeat || plan.memory || plan.data || plan.storage;
  const omits = (/** @type {"ws" | "libp2p"} */ kind) =>
    plan.setup[kind]?.length && ![given.transport].flat().includes(kind);
  /** @type {[option: string, isWrong: unknown, why: string][]} */
  const rules = [
    ["secret", ws.length + libp2p.length === 0, "needs the addresses of native nodes in `ws` or `libp2p`"],
    ["persist", given.persist && hasNoDatabase, "needs a seat in IndexedDB"],
    ["quota", !hasSeat, "needs a `seat`; set it on the members that have one"],
    ["autoReplace", !hasSeat, "needs a `seat`; set it on the members that have one"],
    ["autoReplace", plan.memory && given.autoReplace === Infinity, "must be finite with `memory`"],
    ["sessionSilence", isGiven(given.sessionGrace), "cannot be used with `sessionGrace`, which it sets"],
    ["clusterSize", given.seat === "free", 'cannot be used with seat: "free", which takes the size from the cluster'],
    ["transport", omits("ws"), 'must include "ws", because there are such addresses'],
    ["transport", omits("libp2p"), 'must include "libp2p", because there are such addresses'],
    ["seat", !plan.locksSeats && plan.seats.length > 1, "several seats in memory need the tabs transport; give one"],
  ];
  for (const [option, isWrong, why] of rules) {
    if (isWrong && isGiven(given[option])) throw invalid(`options.${option}: ${why}`);
  }
  if (name && name !== plan.name) {
    throw invalid(`name: the ticket is for the cluster ${quoted(plan.name)}, not ${quoted(name)}`);
  }
}
