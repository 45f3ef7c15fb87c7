// The options of "paxoskv/http", and its refusal of methods that only members of a cluster have.

import { timeoutOf } from "../common/default_timeout.js";
import { warnAllIgnored } from "../common/ignored.js";
import { isA } from "../common/realms.js";
import { warn } from "../common/warn.js";
import { parseDuration } from "./durations.js";
import { HttpError, invalid } from "./request.js";

/**
 * Checked options. Times are in milliseconds.
 *
 * @typedef {Partial<
 *   Record<"timeout" | "defaultTimeout" | "wait" | "ttl" | "expiresIn" | "from" | "limit", number> &
 *   Record<"until", number | Date> &
 *   Record<"erasable" | "mutable" | "ifAvailable" | "steal" | "typed" | "throwOnLeave", boolean> &
 *   Record<"consistent" | "local" | "strict" | "changeTtl" | "guess", boolean> &
 *   Record<"bucket" | "boundToBucket" | "by" | "pass", string> &
 *   Record<"session" | "boundTo" | "ifVersion", unknown> &
 *   { mode: "exclusive" | "shared", signal: AbortSignal, onQuorum: (hasQuorum: boolean) => void, onReset: () => void }
 * >} Options
 * @typedef {[expected: string, read: (value: any) => unknown]} Kind `read` returns `undefined` for a wrong value.
 */

/** The most holders of a counting lock. */
const MAX_LIMIT = 2 ** 32 - 1;

const TIMED = "timeout signal";
const KEY = `bucket ${TIMED}`;
const LEASES = "until expiresIn session boundTo boundToBucket";
const WRITE = `${LEASES} erasable mutable ${KEY}`;
const SLIDING = "ttl changeTtl";
const HOLD = `ttl session wait steal ${TIMED}`;

const OPTIONS = {
  connect: "pass typed throwOnLeave strict defaultTimeout",
  put: WRITE,
  set: `${SLIDING} ${WRITE}`,
  get: `wait local ${KEY}`,
  swap: `${SLIDING} ${KEY}`,
  update: `${SLIDING} ${LEASES} ${KEY} guess`,
  erase: `ifVersion ${KEY}`,
  erasePrefix: KEY,
  expiry: KEY,
  keys: `consistent local ${KEY}`,
  watch: "bucket from onQuorum signal",
  watchPrefix: "bucket onQuorum onReset signal",
  lock: `mode limit ifAvailable by ${HOLD}`,
  campaign: HOLD,
  leader: TIMED,
  openSession: `ttl ${TIMED}`,
  resumeSession: TIMED,
  renewSession: TIMED,
  endSession: TIMED,
  status: TIMED,
};

/**
 * Existing programs may pass unknown options to these methods, and numbers or flags as strings. They may also pass any
 * value for the listed options. A wrong one is never converted: `expiresIn: false` must not end a key at once.
 *
 * @type {Record<string, string[]>}
 */
const LENIENT = {
  connect: ["typed", "strict"],
  put: ["expiresIn", "boundToBucket", "mutable"],
  get: ["local"],
  erase: [],
  keys: ["timeout", "consistent", "local"],
  watch: ["from", "onQuorum"],
  watchPrefix: ["onQuorum"],
  lock: ["mode", "ifAvailable", "steal", "timeout"],
  status: ["timeout"],
};

/**
 * Reports an option that cannot take effect as given.
 *
 * @param {boolean} strict Whether to throw instead of warning.
 * @param {string} text
 */
export function complain(strict, text) {
  if (strict) throw invalid(text);
  warn(text);
}

/**
 * @param {boolean} strict
 * @param {string} name
 * @param {string} why
 */
export const ignore = (strict, name, why) =>
  void complain(strict, `options.${name}${strict ? "" : " is ignored"}: ${why}`);

/**
 * Reports options in an argument that takes none.
 *
 * @param {boolean} strict
 * @param {any} given
 * @param {string} why
 */
export function misplaced(strict, given, why) {
  if (!strict || typeof given !== "object") return warnAllIgnored(given, why);
  for (const name of Object.keys(given ?? {})) if (given[name] !== undefined) ignore(strict, name, why);
}

/** @param {unknown} value */
const wellFormed = (value) => String(value).replace(/\p{Surrogate}/gu, "\ufffd");

/** @type {Kind} */
const TIME = ["a non-negative number of milliseconds", (value) => (Number(value) >= 0 ? Number(value) : undefined)];
const FLAGS = new Map([["true", true], ["1", true], ["", true], ["false", false], ["0", false]]);
/** @type {Kind} */
const FLAG = ["true or false", (value) => FLAGS.get(String(value))];
/** @type {Kind} */
const TEXT = ["a well-formed string", (value) => (value === false ? null : wellFormed(value))];

/** @type {Record<string, Kind>} */
const KINDS = {
  timeout: TIME,
  defaultTimeout: [
    "a positive number of milliseconds",
    (value) => (typeof value === "number" && value > 0 ? value : undefined),
  ],
  ttl: TIME,
  until: [`a Date, or ${TIME[0]}`, (value) => (isA(value, Date) && !isNaN(+value) ? value : TIME[1](value))],
  expiresIn: TIME,
  wait: [`true, or ${TIME[0]}`, (value) => (value === true ? Infinity : TIME[1](value))],
  from: ["a non-negative integer", (value) => (Number.isSafeInteger(value) && value >= 0 ? value : undefined)],
  limit: [
    `a whole number from 1 to ${MAX_LIMIT}`,
    (value) => (Number.isInteger(value) && value >= 1 && value <= MAX_LIMIT ? value : undefined),
  ],
  erasable: FLAG,
  mutable: FLAG,
  changeTtl: FLAG,
  local: FLAG,
  guess: FLAG,
  consistent: FLAG,
  ifAvailable: FLAG,
  steal: FLAG,
  typed: FLAG,
  strict: FLAG,
  throwOnLeave: FLAG,
  bucket: TEXT,
  boundToBucket: TEXT,
  by: TEXT,
  pass: TEXT,
  session: ["a session", (value) => (value === false ? null : value)],
  mode: ['"exclusive" or "shared"', (value) => ["exclusive", "shared"].find((mode) => mode === value)],
  signal: ["an AbortSignal", (value) => (typeof value.throwIfAborted === "function" ? value : undefined)],
  onReset: ["a function", (value) => (typeof value === "function" ? value : undefined)],
  onQuorum: ["a function", (value) => (typeof value === "function" ? value : undefined)],
};

/**
 * Converts a duration that is given as text, and returns any other value as it is.
 *
 * @param {string} name
 * @param {any} value
 */
function inMilliseconds(name, value) {
  if (name === "expiresIn" && typeof value === "string" && /^\d+$/.test(value)) return Number(value);
  return KINDS[name] === TIME || ["until", "wait"].includes(name) ? (parseDuration(value) ?? value) : value;
}

/**
 * Checks a method's options. `null` counts as missing, except as a key, a bucket or a version.
 *
 * @param {keyof typeof OPTIONS} method
 * @param {any} given
 * @param {boolean} strict Whether the lenient methods also refuse what is wrong.
 * @returns {Options}
 */
export function read(method, given, strict = false) {
  const refuses = strict || !LENIENT[method];
  if (typeof (given ??= {}) !== "object") {
    complain(refuses, `options of ${method}: expected an object`);
    return {};
  }
  const known = OPTIONS[method].split(" ");
  for (const name of Object.keys(given).filter((name) => !known.includes(name) && given[name] !== undefined)) {
    if (["storage", "links"].includes(name) && typeof given[name] === "function") {
      throw invalid(`options.${name}: an HTTP client is not a member of the cluster; use join from "paxoskv"`);
    }
    complain(refuses, `options.${name}: not an option of ${method}; expected one of ${known.join(", ")}`);
  }
  /** @type {Record<string, unknown>} */
  const options = {};
  for (const name of known.filter((name) => name in given)) {
    const [value, kind] = [inMilliseconds(name, given[name]), KINDS[name]];
    if (!kind) options[name] = value;
    // Existing programs can have keys in the bucket "null".
    if (!kind || value === undefined || (value === null && name !== "bucket")) continue;
    const [checked, expected] = [kind[1](value), `options.${name}: expected ${kind[0]}`];
    const isUnsetSignal = name === "signal" && !value && method.startsWith("watch");
    if (checked !== value && (LENIENT[method]?.includes(name) || isUnsetSignal)) {
      ignore(strict, name, `expected ${kind[0]}`);
      continue;
    }
    if (checked === undefined) throw invalid(expected);
    if (checked !== null && checked !== value && name !== "wait") complain(refuses, expected);
    options[name] = checked ?? undefined;
  }
  return options;
}

/**
 * Like `read`, with the client's `strict` and `defaultTimeout`.
 *
 * @type {(nodes: import("./nodes.js").Nodes, method: keyof typeof OPTIONS, given: unknown) => Options}
 */
export function readCall(nodes, method, given) {
  const options = read(method, given, nodes.strict);
  return { ...options, timeout: timeoutOf(method, options, nodes.defaultTimeout) };
}

/** @param {unknown} given */
export function readPrefix(given) {
  const prefix = wellFormed(given === false ? "" : (given ?? ""));
  if (prefix !== (given ?? "")) warn(`prefix: expected ${TEXT[0]}`);
  return prefix;
}

/**
 * Adds methods that fail with `Unsupported`.
 *
 * @template {object} T
 * @param {T} target
 * @param {{ calls?: string[], iterations?: string[] }} names Calls reject, and iterations throw.
 */
export function lacking(target, { calls = [], iterations = [] }) {
  for (const name of [...calls, ...iterations]) {
    const refuse = () => {
      throw new HttpError({ code: "Unsupported", detail: `paxoskv/http does not support ${name}: use paxoskv/ws` });
    };
    const value = calls.includes(name) ? async () => refuse() : refuse;
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
  return target;
}
