// Checks the options of "paxoskv/lite".

import { invalid } from "../common/errors.js";
import { tagOf } from "../common/realms.js";

export const UNSUPPORTED = 'not supported by "paxoskv/lite"; import "paxoskv"';

const FLAGS = "mutable erasable wait ifAvailable steal throwOnLeave rejoin retry concurrent".split(" ");

/**
 * Returns `signal` and the named options, checked. An option that is `null` counts as omitted.
 *
 * @param {any} options
 * @param {string} [names] Separated by spaces.
 */
export function known(options, names = "timeout") {
  /** @type {Record<string, any>} */
  const checked = {};
  const allowed = ["signal", ...names.split(" ")];
  options ??= {};
  if (tagOf(options) !== "Object") throw invalid("options: expected a plain object");
  for (const name of [...Object.keys(options), ...allowed]) {
    const value = options[name];
    if (value === undefined || value === null) continue;
    const problem = allowed.includes(name) ? problemOf(name, value) : UNSUPPORTED;
    if (problem) throw invalid(`options.${name}: ${problem}`);
    checked[name] = value;
  }
  return checked;
}

/**
 * @param {string} name
 * @param {any} value
 * @returns {string | false}
 */
function problemOf(name, value) {
  if (name === "signal") return tagOf(value) !== "AbortSignal" && "expected an AbortSignal";
  if (name === "timeout" || name === "expiresIn") {
    return !(typeof value === "number" && value >= 0) && "expected a non-negative number of milliseconds";
  }
  if (name === "defaultTimeout") {
    return !(typeof value === "number" && value > 0) && "expected a positive number of milliseconds";
  }
  if (name === "mode") return !["exclusive", "shared"].includes(value) && 'expected "exclusive" or "shared"';
  if (name === "transport") return String(value) !== "tabs" && UNSUPPORTED;
  if (/^(on[A-Z]|work)/.test(name)) return typeof value !== "function" && "expected a function";
  return FLAGS.includes(name) && typeof value !== "boolean" && "expected true or false";
}
