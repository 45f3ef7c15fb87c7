// The mode, the limit and the number of waiters in a listing of locks.

/** @import { LockDetails } from "../types/cluster.js" */
/** @typedef {{ key: unknown, value: unknown, generation: number, owner: string, lock: LockDetails }} Holder */
/** @typedef {{ name: string, mode: string, limit?: number | undefined }} Request */
/** @typedef {Request & { by: unknown, token: number, session: string }} Row */

/**
 * An item of `locks`. The details are optional because programs compare whole items.
 *
 * @param {Holder} holder
 * @param {boolean} withDetails
 */
export const presentHolder = ({ lock, ...holder }, withDetails) => (withDetails ? { ...holder, ...lock } : holder);

/**
 * The holders in the queue of one browser's tabs, as the WebAssembly lists those of a cluster.
 *
 * @param {{ held: Row[], pending: Request[] }} queue
 * @returns {Holder[]}
 */
export function queuedHolders({ held, pending }) {
  /** @type {Map<string, number>} */
  const waiters = new Map();
  for (const { name } of pending) waiters.set(name, (waiters.get(name) ?? 0) + 1);
  return held.map((row) => {
    const lock = { ...modeOf(row), waiters: waiters.get(row.name) ?? 0 };
    return { key: row.name, value: row.by, generation: row.token, owner: row.session, lock };
  });
}

/**
 * @param {Request} request
 * @returns {Omit<LockDetails, "waiters">}
 */
function modeOf({ mode, limit = mode === "shared" ? undefined : 1 }) {
  if (limit === undefined) return { mode: "shared", limit };
  return { mode: limit > 1 ? "counting" : "exclusive", limit };
}
