// Reads arguments and options. An option that its method does not have is refused: a wrong spelling must not count as missing.

import { isBroken } from "./encode.js";
import { invalid } from "./errors.js";
import { encodeKey } from "./keys.js";
import { isA, tagOf } from "./realms.js";
import { MAX_KEY, MAX_VALUE, sizeCheck } from "./sizes.js";
import { EXPECTED_VERSION, parseVersion } from "./versions.js";

/** The most seats that a cluster can have. */
export const SEATS = 31;

/** The WebAssembly counts in 32 bits. */
const MAX_COUNT = 2 ** 32 - 1;

/** A lower `until` is a duration, or a moment in seconds: this is one in 2001. */
export const EARLIEST = 1e12;

const isText = (value) => typeof value === "string" && !isBroken(value);
const isWithin = (least, most) => (value) => Number.isInteger(value) && value >= least && value <= most;

/**
 * A kind of option: what is expected, and a function that returns an option's value, or `undefined` if it is wrong.
 *
 * @type {(expected: string, isRight: (value: any) => boolean) => { expected: string, read: (value: any) => any }}
 */
export const kind = (expected, isRight) => ({ expected, read: (value) => (isRight(value) ? value : undefined) });

/** One of a kind or an array of such, as an array. */
const many = (expected, isRight) => ({
  expected,
  read: (value) => ([value].flat().every(isRight) ? [value].flat() : undefined),
});

/** A string, whose length is checked before its contents. */
const textUpTo = (limit) => ({
  expected: "a well-formed string",
  read: (value, what) => (typeof value === "string" && isText(sizeCheck(what, limit)(value)) ? value : undefined),
});

export const ANY = kind("anything", () => true);
export const FLAG = kind("true or false", (value) => typeof value === "boolean");
export const TEXT = textUpTo(MAX_KEY);
const TEXTS = many("a string or an array of strings", isText);
export const TIME = kind("a non-negative number of milliseconds", (value) => typeof value === "number" && value >= 0);
const FINITE_TIME = kind("a finite, non-negative number of milliseconds", (ms) => Number.isFinite(ms) && ms >= 0);
const COUNT = kind("a non-negative integer", isWithin(0, Number.MAX_SAFE_INTEGER));
const SEAT = kind(`a number from 1 to ${SEATS}`, isWithin(1, SEATS));
const VERSION = { expected: EXPECTED_VERSION, read: parseVersion };

/** Each option is of the same kind for all methods that have it, unless an entry point has its own. */
const KINDS = {
  timeout: TIME,
  signal: kind("an AbortSignal", (value) => isA(value, AbortSignal)),
  // Keys.
  bucket: TEXT,
  session: ANY,
  until: {
    expected: "a moment: a Date, or milliseconds since 1970; for a duration, use expiresIn",
    read: (value) => [isA(value, Date) ? value.getTime() : value >= EARLIEST && value].find(Number.isFinite),
  },
  expiresIn: TIME,
  changeTtl: FLAG,
  erasable: FLAG,
  mutable: FLAG,
  ifVersion: ANY,
  boundTo: { expected: "a key", read: (value, what) => encodeKey(value, true, what) },
  boundToBucket: TEXT,
  local: FLAG,
  consistent: FLAG,
  wait: FLAG,
  from: COUNT,
  onReset: kind("a function", (value) => typeof value === "function"),
  onQuorum: kind("a function", (value) => typeof value === "function"),
  droppable: FLAG,
  // Locks.
  mode: kind('"exclusive" or "shared"', (value) => value === "exclusive" || value === "shared"),
  limit: kind(`a whole number from 1 to ${MAX_COUNT}`, isWithin(1, MAX_COUNT)),
  ifAvailable: FLAG,
  steal: FLAG,
  details: FLAG,
  by: textUpTo(MAX_VALUE),
  ttl: kind("whole milliseconds, from 1,000 (1 second) to 86,400,000 (24 hours)", isWithin(1_000, 86_400_000)),
  // Messages.
  endWithSession: FLAG,
  retry: FLAG,
  value: ANY,
  concurrent: FLAG,
  onLead: kind("a function", (value) => typeof value === "function"),
  work: kind("a function", (value) => typeof value === "function"),
  // Seats.
  with: SEAT,
  // Joining.
  clusterSize: SEAT,
  transport: many('"tabs", "ws" or "libp2p", or an array of these', (name) => ["tabs", "ws", "libp2p"].includes(name)),
  ws: TEXTS,
  libp2p: TEXTS,
  seat: many(`a seat number from 1 to ${SEATS}, an array of these, or "free"`, isWithin(1, SEATS)),
  spare: FLAG,
  autoReplace: TIME,
  secret: {
    expected: "a non-empty string or Uint8Array: omit it, or use at least 16 random bytes",
    read(value) {
      const bytes = isText(value) ? new TextEncoder().encode(value) : value;
      // The WebAssembly recognises only this realm's arrays.
      return isA(bytes, Uint8Array) && bytes.length > 0 ? new Uint8Array(bytes) : undefined;
    },
  },
  ticket: TEXT,
  memory: FLAG,
  data: TEXT,
  storage: kind("a function that returns a store", (value) => typeof value === "function"),
  links: kind("a function that starts a transport", (value) => typeof value === "function"),
  persist: FLAG,
  throwOnLeave: FLAG,
  defaultTimeout: kind("a positive number of milliseconds", (value) => typeof value === "number" && value > 0),
  rejoin: FLAG,
  onCleared: kind("a function", (value) => typeof value === "function"),
  sessionSilence: FINITE_TIME,
  sessionGrace: FINITE_TIME,
  suspendAfter: FINITE_TIME,
  peerTimeout: FINITE_TIME,
  heartbeat: FINITE_TIME,
  maxKey: COUNT,
  maxValue: COUNT,
  quota: kind("a positive whole number of bytes", isWithin(1, Number.MAX_SAFE_INTEGER)),
};

/**
 * The options of a method that has those with these names, checked. One that is `undefined`, `null` or `Infinity` milliseconds is missing.
 * Where nothing is said, a call may take for ever, and means the bucket without a name.
 *
 * @returns {any}
 */
export function read(method, options, names, kinds = {}) {
  const all = { timeout: Infinity, bucket: "" };
  if (options === undefined || options === null) return all;
  if (typeof options !== "object") throw invalid("options: expected an object");
  const known = names.split(" ");
  const unknown = Object.keys(options).find((name) => options[name] !== undefined && !known.includes(name));
  if (unknown !== undefined) {
    throw invalid(`options.${unknown}: not an option of ${method}; expected one of ${known.sort().join(", ")}`);
  }
  if (tagOf(options) !== "Object" && !known.some((name) => name in options)) {
    throw invalid(`options: expected a plain object, such as { signal }, but ${method} got ${tagOf(options)}`);
  }
  for (const name of known) {
    const [value, of] = [options[name], kinds[name] ?? KINDS[name]];
    const isEndless = value === Infinity && (of === TIME || name === "until");
    // `null` is a key like any other.
    if (value === undefined || (value === null && name !== "boundTo") || isEndless) continue;
    all[name] = argument(value, `options.${name}`, of);
  }
  checkCombination(all);
  return all;
}

/**
 * Refuses options that contradict each other, or that need another.
 *
 * @param {Record<string, any>} options
 */
function checkCombination({ changeTtl, ttl, boundTo, boundToBucket, mutable, erasable, consistent, local, ...lock }) {
  const { steal, ifAvailable, limit, mode } = lock;
  if (changeTtl && ttl === undefined) throw invalid("options.changeTtl: give the new ttl too");
  if (boundToBucket !== undefined && boundTo === undefined) throw invalid("options.boundToBucket: needs boundTo");
  if (mutable && erasable === false) throw invalid("options.erasable: mutable keys are always erasable");
  if (consistent && local) throw invalid("options.consistent: cannot be used with local");
  if (steal && (ifAvailable || mode === "shared")) {
    throw invalid('options.steal: cannot be used with ifAvailable or mode: "shared"');
  }
  if (limit && (steal || mode === "shared")) {
    throw invalid('options.limit: cannot be used with steal or mode: "shared"');
  }
}

function argument(value, what, { expected, read }) {
  const checked = read(value, what);
  if (checked === undefined) throw invalid(`${what}: expected ${expected}`);
  return checked;
}

/** An argument that must be a string. */
export const text = (value, what, limit = MAX_KEY) => argument(value, what, textUpTo(limit));

/** An argument that must be the number of a seat, or of seats. */
export const seatNumber = (value, what) => argument(value, what, SEAT);

/** An argument that must be the version of a key. */
export const version = (value, what) => argument(value, what, VERSION);

/** An argument that must say how many there are. */
export const count = (value, what) => argument(value, what, kind("a non-negative integer", isWithin(0, MAX_COUNT)));

/** The id of a session: that of a `Session`, or a string without the tag of `held.js`. The node refuses what is no id. */
export const sessionId = (session) =>
  sizeCheck("session", MAX_KEY)([session, session?.id].find((id) => typeof id === "string") ?? "").split("#")[0];
