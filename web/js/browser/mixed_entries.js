// Lite and the full builds share neither keys nor locks, so a site that changes its import can have two leaders.

import { warn } from "../common/warn.js";
import { locks } from "./lock_manager.js";

/**
 * Warns if a tab holds a Web Lock that shows it to be a member through the other entry. Every release takes these.
 *
 * @param {string} name The cluster's.
 * @param {string} prefix That of the other entry's locks.
 */
export async function warnIfMixed(name, prefix) {
  const { held = [] } = await locks().query();
  if (!held.some((lock) => lock.name?.startsWith(prefix))) return;
  const entries = '"paxoskv" and "paxoskv/lite", which share no keys, locks or leaders';
  warn(`tabs use ${JSON.stringify(name)} with both ${entries}: reload the older tabs`);
}
