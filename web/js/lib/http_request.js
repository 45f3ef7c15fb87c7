// One request of "paxoskv/http" to one node: its encoding and its errors.

import { isAlteredByJson, warnIfAmbiguous } from "./ambiguous_keys.js";

/**
 * @typedef {object} Request
 * @property {string} method
 * @property {string} path
 * @property {string} [body] JSON text.
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 */

/** Failures to connect, as Node and Bun name them. Browsers do not reveal whether a request was sent. */
const NOT_SENT = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT", "ConnectionRefused"];

export class PaxosError extends Error {
  name = "PaxosError";

  /**
   * @param {{ code?: string, detail: string }} problem
   * @param {number} [status]
   */
  constructor({ code = "Refused", detail }, status, outcomeUnknown = false) {
    super(detail);
    this.code = code;
    this.status = status;
    this.outcomeUnknown = outcomeUnknown;
  }
}

/** @param {string} detail */
export const invalid = (detail) => new PaxosError({ code: "InvalidArgument", detail });

/**
 * Whether another node, or a later attempt, might succeed.
 *
 * @param {unknown} error
 * @returns {error is PaxosError}
 */
export const isTransient = (error) =>
  error instanceof PaxosError &&
  error.code !== "Unsupported" &&
  (error.code === "Closed" || error.status === 429 || (error.status ?? 0) >= 500);

/** @param {unknown} error */
export const isAbsent = (error) => error instanceof PaxosError && error.code === "Absent";

/**
 * @param {unknown} error
 * @returns {undefined}
 */
export function ignoreAbsent(error) {
  if (!isAbsent(error)) throw error;
}

/**
 * Encodes a key for a path. A node parses it as JSON if it can, so strings that look like JSON need quotes.
 *
 * @param {unknown} key
 */
export function written(key) {
  warnIfAmbiguous(key, isAlteredByJson);
  if (typeof key !== "string" || key === "") return encodeURIComponent(JSON.stringify(key));
  try {
    JSON.parse(key);
    return encodeURIComponent(JSON.stringify(key));
  } catch {
    return encodeURIComponent(key);
  }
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
  if (AbortSignal.any) return AbortSignal.any(given);
  const both = new AbortController();
  for (const signal of given) {
    if (signal.aborted) both.abort(signal.reason);
    signal.addEventListener("abort", () => both.abort(signal.reason), { signal: both.signal });
  }
  return both.signal;
}

/**
 * @param {string} method
 * @param {object} options
 * @param {string[]} known
 */
export function checkOptions(method, options, known) {
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && !known.includes(name));
  if (unknown) throw invalid(`${method} has no option ${unknown[0]}: it takes ${known.join(", ")}`);
}

/** @param {number} milliseconds */
export const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/**
 * Sends a request once. Resolves to what `read` makes of a success, or the current entry of a lost conditional write.
 *
 * @param {string} address
 * @param {Request} request
 * @param {(response: Response) => unknown} read
 * @returns {Promise<any>}
 */
export async function attempt(address, { path, ...init }, read = readJson) {
  const isWrite = init.method !== "GET";
  if (init.body !== undefined) init.headers = { "content-type": "application/json", ...init.headers };
  let response, problem;
  try {
    response = await fetch(address + path, init);
    if (response.ok) return await read(response);
    problem = Object(await response.json().catch(() => {}));
  } catch (error) {
    const { cause, code } = Object(error);
    const isUnknown = isWrite && !NOT_SENT.includes(cause?.code ?? code);
    const detail = `${address} is unreachable or blocks this origin${isUnknown ? "; the outcome is unknown" : ""}`;
    throw new PaxosError({ code: "Closed", detail }, undefined, isUnknown);
  }
  const { status, statusText } = response;
  if (status === 412 && "generation" in problem) return problem;
  // Only a node's own 503 means that nothing happened. A proxy may send one after it has forwarded the request.
  const isFromNode = problem.status === status && typeof problem.code === "string";
  if (!isFromNode) problem = { detail: statusText, ...problem };
  throw new PaxosError(problem, status, isWrite && status >= 500 && !(isFromNode && status === 503));
}

/** @param {Response} response */
const readJson = (response) => (response.status === 204 ? undefined : response.json());
