// Reads arguments and options. An option that its method does not have is refused: a wrong spelling must not count as missing.

import { warnIfAmbiguous } from "./ambiguous_keys.js";
import { encode, isBroken } from "./encode.js";
import { invalid } from "./errors.js";
import { warnIgnored } from "./ignored.js";
import { isA, tagOf } from "./realms.js";
import { EXPECTED_VERSION, parseVersion } from "./versions.js";

/** The most seats that a cluster can have. */
export const SEATS = 31;

/** The WebAssembly counts in 32 bits. */
const MAX_COUNT = 2 ** 32 - 1;

const isText = (value) => typeof value === "string" && !isBroken(value);
const isWithin = (least, most) => (value) => Number.isInteger(value) && value >= least && value <= most;

/** A kind of option: what is expected, and a function that returns an option's value, or `undefined` if it is wrong. */
const kind = (expected, isRight) => ({ expected, read: (value) => (isRight(value) ? value : undefined) });

/** One of a kind or an array of such, as an array. */
const many = (expected, isRight) => ({
  expected,
  read: (value) => ([value].flat().every(isRight) ? [value].flat() : undefined),
});

const ANY = kind("anything", () => true);
const FLAG = kind("true or false", (value) => typeof value === "boolean");
const TEXT = kind("a well-formed string", isText);
const TEXTS = many("a string or an array of strings", isText);
const TIME = kind("a non-negative number of milliseconds", (value) => typeof value === "number" && value >= 0);
const COUNT = kind("a non-negative integer", isWithin(0, Number.MAX_SAFE_INTEGER));
const SEAT = kind(`a number from 1 to ${SEATS}`, isWithin(1, SEATS));
const VERSION = { expected: EXPECTED_VERSION, read: parseVersion };

/** Each option is of the same kind for all methods that have it. */
const KINDS = {
  timeout: TIME,
  signal: kind("an AbortSignal", (value) => isA(value, AbortSignal)),
  // Keys.
  bucket: TEXT,
  session: ANY,
  until: {
    expected: "a Date, or a number of milliseconds since 1970",
    read: (value) => [isA(value, Date) ? value.getTime() : value].find(Number.isFinite),
  },
  expiresIn: TIME,
  changeTtl: FLAG,
  erasable: FLAG,
  mutable: FLAG,
  ifVersion: ANY,
  boundTo: {
    expected: "a key",
    read(value) {
      const bytes = encode(value, "options.boundTo");
      warnIfAmbiguous(value);
      return bytes;
    },
  },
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
  by: TEXT,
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
  sessionSilence: TIME,
  sessionGrace: TIME,
  suspendAfter: TIME,
  peerTimeout: TIME,
  heartbeat: TIME,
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
    warnIgnored(`the ${tagOf(options)} given to ${method}`, "options are a plain object, such as { signal }");
  }
  for (const name of known) {
    const [value, of] = [options[name], KINDS[name] ?? kinds[name]];
    // `null` is a key like any other.
    if (value === undefined || (value === null && name !== "boundTo") || (value === Infinity && of === TIME)) continue;
    all[name] = argument(value, `options.${name}`, of);
  }
  if (all.changeTtl && all.ttl === undefined) throw invalid("options.changeTtl: give the new ttl too");
  return all;
}

function argument(value, what, { expected, read }) {
  const checked = read(value);
  if (checked === undefined) throw invalid(`${what}: expected ${expected}`);
  return checked;
}

/** An argument that must be a string. */
export const text = (value, what) => argument(value, what, TEXT);

/** An argument that must be the number of a seat, or of seats. */
export const seatNumber = (value, what) => argument(value, what, SEAT);

/** An argument that must be the version of a key. */
export const version = (value, what) => argument(value, what, VERSION);

/** An argument that must say how many there are. */
export const count = (value, what) => argument(value, what, kind("a non-negative integer", isWithin(0, MAX_COUNT)));

/** The id of a session: that of a `Session`, or a string without the tag of `held.js`. The node refuses what is no id. */
export const sessionId = (session) => [session, session?.id].find((id) => typeof id === "string")?.split("#")[0] ?? "";
