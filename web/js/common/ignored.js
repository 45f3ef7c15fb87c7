// Warns about options that have no effect. They cannot be refused, because programs that pass them work.

import { tagOf } from "./realms.js";
import { warn } from "./warn.js";

/** @param {unknown} value */
export const isGiven = (value) => value !== undefined && value !== null;

/**
 * @param {string} what
 * @param {string} why
 */
export function warnIgnored(what, why) {
  warn(`${what} is ignored: ${why}`);
}

/**
 * Warns about each option of a plain object. Anything else is skipped, such as the event that a listener is passed.
 *
 * @param {any} options
 * @param {string} why
 * @param {string} [except] An option that does have an effect.
 */
export function warnAllIgnored(options, why, except) {
  if (tagOf(options) !== "Object" || Object.getPrototypeOf(Object.getPrototypeOf(options) ?? Object.prototype)) return;
  for (const name of Object.keys(options)) {
    if (name !== except && isGiven(options[name])) warnIgnored(`options.${name}`, why);
  }
}
