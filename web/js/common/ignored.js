// Options in an argument that takes none.

import { invalid } from "./errors.js";
import { tagOf } from "./realms.js";
import { warn } from "./warn.js";

/** @param {unknown} value */
export const isGiven = (value) => value !== undefined && value !== null;

/** @type {(value: any) => boolean} */
const isPlain = (value) =>
  tagOf(value) === "Object" && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype);

/** @type {(options: any) => string[]} */
const namesIn = (options) => Object.keys(options).filter((name) => isGiven(options[name]));

/** @type {(given: unknown, why: string) => void} */
export function refuseOptions(given, why) {
  if (!isGiven(given)) return;
  if (!isPlain(given)) throw invalid(`options: ${why}`);
  for (const name of namesIn(given)) throw invalid(`options.${name}: ${why}`);
}

/**
 * For `release`, `resign`, `close` and `leave`. They serve as listeners, so they can get any argument, and refusing it
 * would leave something held. Only a plain object can have been meant as options.
 *
 * @type {(method: string, given: unknown, known?: string) => void}
 */
export function warnOfOptions(method, given, known) {
  for (const name of isPlain(given) ? namesIn(given) : []) {
    if (name !== known) warn(`options.${name} is ignored: ${method} takes ${known ? `only ${known}` : "no options"}`);
  }
}
