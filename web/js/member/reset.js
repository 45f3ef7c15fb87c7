// The option `onReset` of prefix watches.

import { ignore } from "../common/errors.js";
import { ON_LISTED } from "../common/listed.js";
import { Iteration } from "./calls.js";

/**
 * The states of a resumed watch, whose items also mark the start of the reset with `true` and its end with `false`.
 *
 * @param {Iteration} items
 * @param {() => void} onReset
 */
export function withReset(items, onReset) {
  const take = async () => {
    for (;;) {
      const { value } = await items.next();
      if (typeof value !== "boolean") return value;
      if (value) onReset();
      else states[ON_LISTED]();
    }
  };
  const end = () => void items.return(undefined);
  const states = Object.assign(new Iteration(take, undefined, end), { [ON_LISTED]: ignore });
  return states;
}
