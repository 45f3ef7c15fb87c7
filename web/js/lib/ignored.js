// Warns about options that have no effect. They cannot be refused, because programs that pass them work.

import { tagOf } from "./realms.js";

/** The warnings so far. Each is shown once, and there are at most `MOST`. */
const shown = new Set();
const MOST = 100;

/** The durations of `join` for which `Infinity` selects a finite default. */
const FINITE = ["sessionSilence", "sessionGrace", "suspendAfter", "peerTimeout", "heartbeat"];

/** @param {unknown} value */
const isGiven = (value) => value !== undefined && value !== null;

/**
 * @param {string} what
 * @param {string} why
 */
export function warnIgnored(what, why) {
  const warning = `paxoskv: ${what} is ignored: ${why}`;
  if (shown.has(warning) || shown.size >= MOST) return;
  shown.add(warning);
  console.warn(warning);
}

/**
 * Warns about each option of a plain object. Anything else is skipped, such as the event that a listener is passed.
 *
 * @param {any} options
 * @param {string} why
 */
export function warnAllIgnored(options, why) {
  if (tagOf(options) !== "Object" || Object.getPrototypeOf(Object.getPrototypeOf(options) ?? Object.prototype)) return;
  for (const name of Object.keys(options)) if (isGiven(options[name])) warnIgnored(`options.${name}`, why);
}

/**
 * @param {string} name
 * @param {Record<string, any>} given The options as the caller wrote them.
 * @param {ReturnType<typeof import("./plan.js").makePlan>} plan
 */
export function warnAboutJoin(name, given, plan) {
  const { ws = [], libp2p = [] } = plan.setup;
  const hasSeat = plan.seats.length > 0 || given.seat === "free";
  const hasNoDatabase = !hasSeat || plan.memory || plan.data || plan.storage;
  const omits = (/** @type {"ws" | "libp2p"} */ kind) =>
    plan.setup[kind]?.length && ![given.transport].flat().includes(kind);
  /** @type {[option: string, isIgnored: unknown, why: string][]} */
  const rules = [
    ["secret", ws.length + libp2p.length === 0, "only links to native nodes use it"],
    ["persist", given.persist && hasNoDatabase, "this member has no seat in IndexedDB"],
    ["quota", !hasSeat, "this member has no seat"],
    ["autoReplace", !hasSeat, "this member has no seat"],
    ["autoReplace", plan.memory && given.autoReplace === Infinity, "with memory, Infinity selects the default"],
    ["sessionSilence", Number.isFinite(given.sessionGrace), "sessionGrace overrides it"],
    ["clusterSize", given.seat === "free", 'with seat: "free", a seat takes its size from the cluster'],
  ];
  for (const option of FINITE) rules.push([option, given[option] === Infinity, "Infinity selects the default"]);
  for (const [option, isIgnored, why] of rules) {
    if (isIgnored && isGiven(given[option])) warnIgnored(`options.${option}`, why);
  }
  if (isGiven(given.transport) && (omits("ws") || omits("libp2p"))) {
    warnIgnored("an omission from options.transport", "all addresses are dialled");
  }
  if (!plan.locksSeats && plan.seats.length > 1) {
    warnIgnored("all but the first of options.seat", "without the tabs transport, seats in memory are not shared out");
  }
  if (name && name !== plan.name) warnIgnored("the name given to join", "the ticket names another cluster");
}
