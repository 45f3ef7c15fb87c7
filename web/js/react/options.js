// Compares and checks the arguments of the React hooks, which callers usually create again on every render.

import { invalid } from "../common/errors.js";
import { tagOf } from "../common/realms.js";

/**
 * A string that is the same for values with the same type and contents. Functions are compared by their source.
 *
 * @param {any} value
 * @param {unknown[]} [parents] The containers around it, to detect cycles.
 * @returns {string}
 */
export function fingerprint(value, parents = []) {
  const kind = tagOf(value);
  if (typeof value !== "object" || !value) return kind + JSON.stringify(Object.is(value, -0) ? "-0" : String(value));
  if (parents.includes(value)) return "cycle";
  if (kind === "Date") return `Date(${value.getTime()})`;
  if (kind === "ArrayBuffer") return `${kind}(${new Uint8Array(value)})`;
  if (ArrayBuffer.isView(value)) return `${kind}(${new Uint8Array(value.buffer, value.byteOffset, value.byteLength)})`;
  const members = kind === "Map" || kind === "Set" ? [...value.entries()] : Object.entries(value);
  return `${kind}(${members.flat().map((member) => fingerprint(member, [...parents, value]))})`;
}

/**
 * Returns a hook's options, and refuses those that it does not have.
 *
 * @param {string} hook
 * @param {unknown} options
 * @param {string[]} names
 */
export function known(hook, options, names) {
  if (tagOf(options ?? {}) !== "Object") throw invalid(`options of ${hook}: expected a plain object`);
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || names.includes(name)) continue;
    throw invalid(`options.${name}: not an option of ${hook}; expected one of ${names.join(", ")}`);
  }
  return options ?? {};
}

/** @typedef {{ join?: unknown, options?: Record<string, any> }} Joining */

/**
 * Refuses arguments of a hook that differ from those of the shared membership, except those that only limit the
 * joining. Values may be secrets, so the error has only names.
 *
 * @param {Joining} used
 * @param {Joining} given
 */
export function checkSame(used, given, hook = "useCluster") {
  const compare = (/** @type {string} */ name, /** @type {unknown} */ one, /** @type {unknown} */ other) => {
    if (one === other || other === undefined || fingerprint(one) === fingerprint(other)) return;
    throw invalid(`${name}: ${hook} has already joined with a different one; pass the same in every component`);
  };
  compare("join", used.join, given.join);
  for (const [name, value] of Object.entries(given.options ?? {})) {
    if (name !== "timeout" && name !== "signal") compare(`options.${name}`, used.options?.[name], value);
  }
}
