// The options of "paxoskv/http", and its refusal of methods that only members of a cluster have.

import { timeoutOf } from "../common/default_timeout.js";
import { ANY, FLAG, TEXT, TIME, read, text } from "../common/options.js";
import { HttpError, checked, invalid } from "./request.js";

/**
 * Checked options. Times are in milliseconds.
 *
 * @typedef {Partial<
 *   Record<"timeout" | "defaultTimeout" | "wait" | "ttl" | "expiresIn" | "until" | "from" | "limit", number> &
 *   Record<"erasable" | "mutable" | "ifAvailable" | "steal" | "typed" | "throwOnLeave", boolean> &
 *   Record<"consistent" | "local" | "changeTtl" | "guess", boolean> &
 *   Record<"bucket" | "boundToBucket" | "by" | "pass", string> &
 *   Record<"session" | "boundTo" | "ifVersion", unknown> &
 *   { mode: "exclusive" | "shared", signal: AbortSignal, onQuorum: (hasQuorum: boolean) => void, onReset: () => void }
 * >} Options
 */

const TIMED = "timeout signal";
const KEY = `bucket ${TIMED}`;
const LEASES = "until expiresIn session boundTo boundToBucket";
const WRITE = `${LEASES} erasable mutable ${KEY}`;
const SLIDING = "ttl changeTtl";
const HOLD = `ttl session wait steal ${TIMED}`;

const OPTIONS = {
  connect: "pass typed throwOnLeave defaultTimeout",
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

/** @type {Record<string, number>} In milliseconds. */
const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** The options that only this entry point has, or that it reads differently. */
const KINDS = {
  pass: TEXT,
  typed: FLAG,
  guess: FLAG,
  // The client's codec checks it.
  boundTo: ANY,
  // It is sent in the address.
  by: TEXT,
  wait: {
    expected: `true, false, or ${TIME.expected}`,
    read: (/** @type {unknown} */ value) => (value === true ? Infinity : value === false ? 0 : TIME.read(value)),
  },
  expiresIn: {
    expected: `${TIME.expected}, or text such as "10s"`,
    read(/** @type {unknown} */ value) {
      const [, count, unit] = (typeof value === "string" && /^(\d+(?:\.\d+)?)(ms|[smhd])$/.exec(value)) || [];
      return TIME.read(unit ? Number(count) * Number(UNITS[unit]) : value);
    },
  },
};

/**
 * Checks a method's options. Unlike a member, the client tells a missing `timeout` from an endless one.
 *
 * @type {(method: keyof typeof OPTIONS, given: any, defaultTimeout?: number) => Options}
 */
export function readOptions(method, given, defaultTimeout) {
  const options = checked(() => read(method, given, OPTIONS[method], KINDS));
  if (options.ifAvailable && options.wait) throw invalid("options.wait: cannot be used with ifAvailable");
  // The result of a get that found nothing must not make an erase unconditional.
  if (given && "ifVersion" in given) options.ifVersion = given.ifVersion;
  const timeout = timeoutOf(method, { ...options, timeout: given?.timeout }, defaultTimeout);
  return { ...options, bucket: options.bucket || undefined, timeout };
}

/** @type {(value: unknown, what: string) => string} */
export const readText = (value, what) => checked(() => text(value, what));

/** @param {string} name */
export const unsupported = (name, advice = "use paxoskv/ws") =>
  new HttpError({ code: "Unsupported", detail: `paxoskv/http does not support ${name}: ${advice}` });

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
      throw unsupported(name);
    };
    const value = calls.includes(name) ? async () => refuse() : refuse;
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
  return target;
}
