// Mutable keys for "paxoskv/lite". Their records have a `revision`, and are otherwise like erasable ones.

import { PaxosError, invalid } from "../common/errors.js";
import { WRITE_ONCE } from "../common/update.js";
import { EXPECTED_VERSION, parseVersion } from "../common/versions.js";

/**
 * @typedef {{ generation: number, revision?: number }} Version
 * @typedef {{ until?: number, owner?: string }} Leases
 * @typedef {Version & Leases & { value?: unknown, vacant?: boolean }} Stored
 */

/**
 * A record as callers get it.
 * @param {Stored} record
 */
export const shown = ({ value, generation, revision }) =>
  revision === undefined ? { value, generation } : { value, generation, revision };

/**
 * @param {unknown} given
 * @param {string} what The argument's name.
 */
export function versionOf(given, what) {
  const version = parseVersion(given);
  if (!version) throw invalid(`${what}: expected ${EXPECTED_VERSION}`);
  return version;
}

/**
 * Whether a record is an entry of that generation, and of that revision if one is given.
 *
 * @param {Stored | undefined} record
 * @param {Version} version
 */
export const isAt = (record, { generation, revision }) =>
  record?.generation === generation && !record.vacant && [undefined, record.revision ?? 0].includes(revision);

/**
 * Throws unless an entry is mutable and has the requested leases.
 *
 * @param {Stored} record
 * @param {Leases} leases
 * @param {string} what Names the key.
 */
export function checkRevisable(record, { until = Infinity, owner }, what) {
  if (record.revision === undefined) throw new PaxosError("WriteOnce", `${what}: ${WRITE_ONCE}`);
  if (until < Infinity || (owner && owner !== record.owner)) {
    throw invalid(`${what}: set cannot change its session or expiry; erase it first`);
  }
}
