// Mutable keys for "paxoskv/lite". Their records have a `revision`, and are otherwise like erasable ones.

import { PaxosError, invalid } from "../common/errors.js";
import { locks } from "../common/lock_manager.js";
import { tabOf } from "./lite_tab.js";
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
 */
export function checkRevisable(record, { until = Infinity, owner }) {
  if (record.revision === undefined) throw new PaxosError("WriteOnce", WRITE_ONCE);
  if (until < Infinity || (owner && owner !== record.owner)) {
    throw invalid("set cannot change a key's session or expiry: erase the key first");
  }
}

/**
 * The shared Web Lock that tabs hold if they know revisions.
 * @param {string} scope
 */
export const revisionsLock = (scope) => `${scope}/revisions`;

/**
 * Throws while a tab of a release without revisions is a member, because its watches would miss every swap.
 *
 * @param {import("./lite_tab.js").Tab} tab
 */
export async function refuseOlderTabs(tab) {
  const { held = [] } = await locks().query();
  for (const { name, clientId } of held) {
    if (!name?.startsWith(tab.presence(""))) continue;
    if (held.some((lock) => lock.clientId === clientId && lock.name === revisionsLock(tab.scope))) continue;
    // A tab that leaves may release `revisionsLock` before the sessions of its locks, but not before its own.
    if (!(await tab.isGone(tabOf(name.slice(tab.presence("").length))))) {
      throw new PaxosError("Unsupported", "a tab of an older release blocks mutable keys: reload or close it");
    }
  }
}
