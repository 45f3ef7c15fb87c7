// One request of "paxoskv/http" to one node: its encoding and its errors.

import { PaxosError } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { warn } from "../common/warn.js";

/**
 * @typedef {object} Request
 * @property {string} method
 * @property {string} path
 * @property {string} [body] JSON text.
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {number} [limit] The time for all attempts, in milliseconds.
 * @property {string} [probe] A path to read first, unless the node is known to be reachable.
 * @property {() => Record<string, string>} [identify] Returns the headers for the next attempt of a conditional write.
 * @property {(response: Response) => Promise<Response>} [unwrap] Reads the actual response from a stream.
 * @property {(response: Response) => unknown} [read] Makes the result from a success, instead of parsing its body.
 * @property {string} [what] Names the key or lock in errors.
 */

/** Failures to connect, as Node and Bun name them. Browsers do not reveal whether a request was sent. */
const NOT_SENT = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT", "ConnectionRefused"];

/** Deno has only a message. It is anchored, since the URL in it contains the key. */
const DENO_NOT_SENT = /^error sending request for url \(\S+\): client error \(Connect\)/;

/** @type {(error: any) => boolean} With several addresses for a name, Node reports an error for each. */
const failedToConnect = (error) =>
  error.syscall === "connect" || DENO_NOT_SENT.test(error.message) || error.errors?.every(failedToConnect) === true;

/** The codes and messages for an unusable address or a failed TLS handshake, which also precede the request. */
const MISCONFIGURED = /^\w*(CERT|UNABLE_TO_VERIFY|WRONG_VERSION_NUMBER|INVALID_URL)|^unknown scheme$|^bad port$/;

/** The most characters of another program's text in an error. */
const EXCERPT = 200;

/** The `PaxosError` of this client, as opposed to one that is the reason of a caller's signal. */
export class HttpError extends PaxosError {
  /**
   * @param {{ code?: string, detail: string }} problem
   * @param {number} [status]
   */
  constructor({ code = "Refused", detail }, status, outcomeUnknown = false) {
    super(code, detail);
    this.status = status;
    this.outcomeUnknown = outcomeUnknown;
  }
}

/** A timeout that no repeat can resolve, because the cluster has dropped the write's result. */
class ForgottenResult extends HttpError {
  forgotten = true;
}

/**
 * Unlike the `invalid` of other entries, it has `outcomeUnknown`, as every error of this client does.
 *
 * @param {string} detail
 */
export const invalid = (detail) => new HttpError({ code: "InvalidArgument", detail });

/**
 * Runs a check that all entry points share, and converts its error to this client's class.
 *
 * @type {<T>(check: () => T) => T}
 */
export function checked(check) {
  try {
    return check();
  } catch (error) {
    throw error instanceof PaxosError ? new HttpError({ code: error.code, detail: error.message }) : error;
  }
}

/**
 * Adds the key or lock to an error, unless a node has named it already.
 *
 * @type {(error: HttpError, what: string | undefined) => HttpError}
 */
export function about(error, what) {
  const { code, message, status, outcomeUnknown } = error;
  if (!what || error.constructor !== HttpError) return error;
  if (status !== undefined && message.includes(what.replace(/^[a-z ]+ /, ""))) return error;
  return new HttpError({ code, detail: `${what}: ${message}` }, status, outcomeUnknown);
}

/**
 * Whether another node, or a later attempt, might succeed.
 *
 * @param {unknown} error
 * @returns {error is HttpError}
 */
export const isTransient = (error) =>
  error instanceof HttpError &&
  !(error instanceof ForgottenResult) &&
  !["Unsupported", "StoreFull"].includes(error.code) &&
  (["Closed", "Timeout", "NoQuorum"].includes(error.code) || error.status === 429 || (error.status ?? 0) >= 500);

/** @param {unknown} error */
export const isAbsent = (error) => error instanceof HttpError && error.code === "Absent";

/**
 * @param {unknown} error
 * @returns {undefined}
 */
export function ignoreAbsent(error) {
  if (!isAbsent(error)) throw error;
}

/** @param {Record<string, unknown>} options */
export function query(options) {
  const given = Object.entries(options).filter(([, value]) => value !== undefined && value !== false);
  return given.length === 0 ? "" : `?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`;
}

/** @param {number | undefined} milliseconds */
export const time = (milliseconds) => (milliseconds === undefined ? undefined : `${Math.ceil(milliseconds)}ms`);

/** @param {(AbortSignal | undefined)[]} signals */
export function either(...signals) {
  const given = signals.flatMap((signal) => signal ?? []);
  if (typeof AbortSignal.any === "function") return anySignal(...given);
  const both = new AbortController();
  for (const signal of given) {
    if (signal.aborted) both.abort(signal.reason);
    signal.addEventListener("abort", () => both.abort(signal.reason), { signal: both.signal });
  }
  return both.signal;
}

/** @param {unknown} text */
const excerpt = (text) => (text ? `: ${String(text).slice(0, EXCERPT).replace(/\p{Cc}+/gu, " ").trim()}` : "");

/**
 * @param {string} address
 * @param {any} error What `fetch` threw.
 * @param {boolean} isWrite
 */
function unreachable(address, { cause, code, message }, isWrite) {
  const kind = cause?.code ?? code ?? cause?.message;
  const isUnsent = NOT_SENT.includes(kind) || MISCONFIGURED.test(kind) || failedToConnect(cause ?? { message });
  const isUnknown = isWrite && !isUnsent;
  // The message of an OpenSSL error is cryptic, and so is the numeric code of an aborted request.
  const why = excerpt((cause?.library && cause.reason) || cause?.message || (typeof kind === "string" && kind));
  const advice = /^(https?:|[./]|$)/i.test(address) ? "" : "; start the address with http:// or https://";
  const detail = `${address} is unreachable${why || " or blocks this origin"}${advice}`;
  const outcome = isUnknown ? "; the outcome is unknown" : "";
  return new HttpError({ code: "Closed", detail: detail + outcome }, undefined, isUnknown);
}

/**
 * Sends a request once. Resolves to what `read` makes of a success, or the current entry of a lost conditional write.
 *
 * @param {string} address
 * @param {Request} request
 * @param {object} reader
 * @param {(response: Response) => void} reader.check Throws if the response must not be used.
 * @param {(text: string) => unknown} reader.parse
 * @param {(response: Response) => unknown} [reader.read]
 * @returns {Promise<any>}
 */
export async function attempt(address, request, { check, parse, read }) {
  const { method, path, body, signal, unwrap } = request;
  let { headers } = request;
  const isWrite = method !== "GET";
  if (body !== undefined) headers = { "content-type": "application/json", ...headers };
  // Chromium's cache holds a read back while another for the same URL is pending. Some servers refuse this option.
  const uncached = globalThis.location ? { cache: /** @type {const} */ ("no-store") } : {};
  let response, problem, text;
  try {
    response = await fetch(address + path, { method, headers, body, signal, ...uncached });
    check(response);
    // Only nodes of 0.1.2 send these, as when they lower a TTL to an hour.
    response.headers.get("paxoskv-warning")?.match(/"[^"]*"/g)?.forEach((text) => warn(text.slice(1, -1)));
    if (unwrap) response = await unwrap(response);
    if (response.ok && read) return await read(response);
    if (response.status === 204) return undefined;
    const parsed = response.text().then((received) => parse((text = received)));
    if (response.ok) return await parsed;
    problem = Object(await (response.status === 412 ? parsed : parsed.catch(() => {})));
  } catch (error) {
    if (error instanceof HttpError && error !== signal?.reason) throw error;
    throw unreachable(address, Object(error), isWrite);
  }
  const { status, statusText } = response;
  if (status === 412 && "generation" in problem) return problem;
  // Only a node's own 503 or 507 means that nothing happened. A proxy may send one after it has forwarded the request.
  const isFromNode = problem.status === status && typeof problem.code === "string";
  const why = (response.headers.get("content-type") ?? "text/plain").startsWith("text/plain") ? excerpt(text) : "";
  if (!isFromNode) problem = { detail: `${address} answered ${status} ${statusText}`.trim() + why, ...problem };
  if (isFromNode && problem.forgotten === true) throw new ForgottenResult(problem, status, true);
  throw new HttpError(problem, status, isWrite && status >= 500 && !(isFromNode && [503, 507].includes(status)));
}
