// Listings of keys and locks.

import { anySignal } from "../common/signals.js";
import { readCall } from "./call_options.js";
import { Iteration, retryOverloaded } from "./calls.js";

/** @import { Tab } from "./tab.js" */
/** @typedef {{ timeout: number, signal?: AbortSignal, consistent?: boolean, local?: boolean }} ListOptions */

/**
 * Checks the options of a method that lists.
 *
 * @param {Tab} tab
 * @param {string} method
 * @param {unknown} options
 * @param {string} names Its other options.
 * @returns {ListOptions & { bucket: string, details?: boolean }}
 */
export function readListOptions(tab, method, options, names) {
  return readCall(tab, method, options, `consistent local ${names}`);
}

/**
 * A listing that starts again after `Overloaded`, unless that would repeat an item.
 *
 * @param {Tab} tab
 * @param {ListOptions} options
 * @param {(core: Tab["node"]["core"], left: number, local: boolean) => any} begin
 * @param {(item: any) => unknown} [show] Converts each item.
 * @returns {Iteration}
 */
export function listing(tab, { timeout, signal, local = false }, begin, show) {
  const open = (/** @type {number} */ left) => tab.iterate((core) => begin(core, left, local), signal, show);
  let [items, hasStarted] = [open(timeout), false];
  const start = (/** @type {number} */ left) => {
    if (hasStarted) items = open(left);
    hasStarted = true;
    return items.next();
  };
  const take = async (/** @type {AbortSignal} */ ended) => {
    const next = hasStarted ? items.next() : retryOverloaded(tab, { timeout, signal: anySignal(signal, ended) }, start);
    return (await next).value;
  };
  return timeout === Infinity ? items : new Iteration(take, signal, () => void items.return(undefined));
}
