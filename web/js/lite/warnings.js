// The warnings of "paxoskv/lite". Each is logged once.

import { warn } from "../common/warn.js";

export const UNSUPPORTED = 'not supported by "paxoskv/lite"; import "paxoskv"';

/**
 * Warns about options for a method that takes none. It may be an event listener, so only plain objects count.
 *
 * @param {any} options
 * @param {string} [except] An option that it does take.
 */
export function noOptions(options, except) {
  if (options?.constructor !== Object) return;
  for (const name of Object.keys(options)) if (name !== except) warn(`options.${name}: ignored`);
}
