// Reads the options of `createRoom` and `join`.

import { isBroken } from "../common/encode.js";
import { invalid, refused } from "../common/errors.js";
import { FLAG, kind, read } from "../common/options.js";
import { ICE_SERVERS, areIceServers } from "./ice.js";
import { MAX_RELAY, SETTINGS } from "./ticket.js";

const NAMES =
  "relay signalling iceServers replaceAfter storage persist sessionGrace suspendAfter peerTimeout heartbeat maxKey " +
  "maxValue quota iceTransportPolicy handOver memberId throwOnLeave defaultTimeout timeout signal";

/** In milliseconds. They are longer than between servers, because wireless links stall. */
const DEFAULTS = { peerTimeout: 4_000 };
const SESSION_GRACE = 5_000;

/** In UTF-16 code units. */
const MAX_MEMBER_ID = 128;

const isString = (/** @type {unknown} */ value) => typeof value === "string";

const KINDS = {
  shrink: FLAG,
  vote: FLAG,
  handOver: FLAG,
  announce: FLAG,
  memberId: kind(
    `a well-formed string of 1 to ${MAX_MEMBER_ID} characters`,
    (value) => isString(value) && !isBroken(value) && value.length > 0 && value.length <= MAX_MEMBER_ID,
  ),
  relay: kind(
    "the address of a relay, such as wss://relay.example.com",
    (value) => isString(value) && /^wss?:\/\/[!-~]+$/.test(value) && value.length <= MAX_RELAY,
  ),
  signalling: kind("an object with the methods send and subscribe", ({ send, subscribe }) =>
    [send, subscribe].every((method) => typeof method === "function"),
  ),
  iceServers: kind(
    `${ICE_SERVERS}, or a function that returns one`,
    (value) => typeof value === "function" || areIceServers(value),
  ),
  iceTransportPolicy: kind('"all" or "relay"', (value) => value === "all" || value === "relay"),
  replaceAfter: kind(
    "a non-negative number of milliseconds, or false",
    (value) => value === false || (typeof value === "number" && value >= 0),
  ),
};

export function checkSecureContext() {
  if (globalThis.isSecureContext === false) {
    throw refused("rooms need a secure context: serve this page over https, or open it at localhost");
  }
}

/** @type {(method: "createRoom" | "join" | "recover", given: unknown) => Record<string, any>} */
export function readOptions(method, given) {
  checkSecureContext();
  const names = `${method === "join" ? "ticket vote " : ""}shrink ${NAMES}`;
  const options = { ...DEFAULTS, ...read(method, given, names, KINDS) };
  if (options.relay && options.signalling) throw invalid("options.signalling: cannot be used with `relay`");
  if (options.storage && options.persist) throw invalid("options.persist: cannot be used with `storage`");
  if (options.vote !== false && !options.storage && !globalThis.indexedDB) {
    throw invalid("options.storage: required here, because there is no IndexedDB for this device's seat");
  }
  return { ...options, replaceAfter: options.replaceAfter === false ? Infinity : options.replaceAfter };
}

/** @type {(old: Record<string, any>, given: Record<string, any>) => Record<string, any>} */
function inherit(old, given) {
  const { relay, signalling } = given.relay || given.signalling ? given : old;
  // A ticket's relay is among the old options even if `signalling` was used instead.
  const way = { signalling, relay: signalling ? given.relay : relay };
  return { ...old, signal: undefined, ...given, ...way, bucket: undefined };
}

/**
 * The old room's options are the defaults.
 *
 * @type {(old: Record<string, any>, given: unknown) => { options: Record<string, any>, announce: boolean }}
 */
export function readRecovery(old, given) {
  const { announce = false, ...rest } = read("recover", given, `announce shrink ${NAMES}`, KINDS);
  const options = readOptions("recover", { ...inherit(old, rest), vote: undefined });
  const isSameWay = (options.signalling ?? options.relay) === (old.signalling ?? old.relay);
  if (announce && !isSameWay) throw invalid("options.announce: needs the old room's relay or signalling");
  if (!announce && isSameWay && options.signalling) {
    throw invalid("options.signalling: the new room needs a bus of its own, unless you pass `announce: true`");
  }
  return { options, announce };
}

/** @type {(old: Record<string, any>, given: unknown) => Record<string, any>} The new ticket has its own settings. */
export function readFollowing(old, given) {
  const unset = Object.fromEntries([...SETTINGS, "shrink"].map((name) => [name, undefined]));
  const own = read("follow", given, `vote shrink ${NAMES}`, KINDS);
  return readOptions("join", inherit({ ...old, ...unset, relay: old.relay }, own));
}

/** @param {Record<string, any>} options A ticket states both times, so that a release may change the defaults. */
export function withSessionTimes(options) {
  const { sessionGrace = SESSION_GRACE, suspendAfter = Math.round(sessionGrace * 0.6) } = options;
  if (suspendAfter >= sessionGrace) throw invalid(`options.suspendAfter: must be below sessionGrace, ${sessionGrace}`);
  return { ...options, sessionGrace, suspendAfter };
}

/**
 * Adds the room's settings. If devices disagreed on the session times, two could hold the same lock.
 *
 * @type {(options: Record<string, any>, ticket: import("./ticket.js").Ticket) => Record<string, any>}
 */
export function withTicket(options, { settings }) {
  for (const [name, value] of Object.entries({ shrink: false, ...settings })) {
    if (name !== "relay" && (options[name] ?? value) !== value) {
      throw invalid(`options.${name}: createRoom has set this to ${value ?? "the default"} for all devices; omit it`);
    }
  }
  if (settings.shrink && options.handOver === false) {
    throw invalid("options.handOver: a room that was created with `shrink` needs hand-overs; omit it");
  }
  return { ...settings, ...options };
}
