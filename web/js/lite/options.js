// Checks the options of "paxoskv/lite". Mistakes that a release accepted get a warning instead of an error.

import { invalid } from "../common/errors.js";
import { tagOf } from "../common/realms.js";
import { warn } from "../common/warn.js";
import { UNSUPPORTED } from "./warnings.js";

/** @param {string} message */
const refuse = (message) => {
  throw invalid(message);
};

/**
 * Returns `signal` and the named options, checked. An option that is `null` counts as omitted.
 *
 * @param {any} options
 * @param {string} [names] Separated by spaces.
 * @param {(message: string) => void} [report] Called for each invalid option, which is left out.
 */
export function known(options, names = "timeout", report = refuse) {
  /** @type {Record<string, any>} */
  const checked = {};
  const allowed = ["signal", ...names.split(" ")];
  options ??= {};
  if (tagOf(options) !== "Object") (typeof options === "object" ? warn : report)("options: expected an object");
  for (const name of [...Object.keys(options), ...allowed]) {
    const value = options[name];
    if (value === undefined || value === null) continue;
    const problem = allowed.includes(name) ? problemOf(name, value) : UNSUPPORTED;
    if (problem) report(`options.${name}: ${problem}`);
    else checked[name] = value;
  }
  return checked;
}

/**
 * @param {string} name
 * @param {any} value
 * @returns {string | false | void}
 */
function problemOf(name, value) {
  if (name === "signal") return value && tagOf(value) !== "AbortSignal" && "expected an AbortSignal";
  if (name === "timeout" || name === "expiresIn") {
    return !(typeof value === "number" && value >= 0) && "expected a non-negative number of milliseconds";
  }
  if (name === "defaultTimeout") {
    return !(typeof value === "number" && value > 0) && "expected a positive number of milliseconds";
  }
  if (name === "mode") return !["exclusive", "shared"].includes(value) && 'expected "exclusive" or "shared"';
  if (name === "transport") return String(value) !== "tabs" && UNSUPPORTED;
  if (/^(on[A-Z]|work)/.test(name)) return typeof value !== "function" && "expected a function";
  if (["mutable", "throwOnLeave", "rejoin", "retry", "concurrent"].includes(name)) {
    return typeof value !== "boolean" && "expected true or false";
  }
  if (["erasable", "wait", "ifAvailable", "steal"].includes(name)) {
    return typeof value !== "boolean" && warn(`options.${name}: expected true or false`);
  }
}
