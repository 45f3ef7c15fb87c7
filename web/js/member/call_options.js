// The options of a member's calls.

import { timeoutOf } from "../common/default_timeout.js";
import { read } from "../common/options.js";

/**
 * Like `read`, but a call that takes a `timeout` and names none gets the member's `defaultTimeout`.
 *
 * @param {import("./tab.js").Tab} tab
 * @param {string} method
 * @param {any} options
 * @param {string} names Separated by spaces.
 * @param {object} [kinds] For options that only this host has.
 * @returns {any}
 */
export function readCall(tab, method, options, names, kinds) {
  const checked = read(method, options, names, kinds);
  if (names.includes("timeout")) checked.timeout = timeoutOf(method, options, tab.plan.defaultTimeout) ?? Infinity;
  return checked;
}
