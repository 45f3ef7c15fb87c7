// Whose turn it is in the queue of one lock.
//
// A request is granted once it and the earlier ones that remain fit the lowest of their limits. An exclusive request
// has the limit 1, and a shared one has none.

/** @typedef {{ mode: string, limit?: number | undefined }} Wanted */

/** @param {Wanted} row */
const capacity = ({ mode, limit }) => limit ?? (mode === "shared" ? Infinity : 1);

/**
 * The stored form of a request. A row with a limit always has the mode "exclusive".
 *
 * @param {Wanted} request
 * @returns {Wanted}
 */
export const storedMode = ({ mode, limit }) => (limit ? { mode: "exclusive", limit } : { mode });

/**
 * Divides the rows of a lock into its holders and its waiters.
 *
 * @template {Wanted} Row
 * @param {Row[]} rows In order of arrival.
 * @returns {[Row[], Row[]]}
 */
export function split(rows) {
  let lowest = Infinity;
  const waiting = rows.findIndex((row, at) => at >= (lowest = Math.min(lowest, capacity(row))));
  return waiting < 0 ? [rows, []] : [rows.slice(0, waiting), rows.slice(waiting)];
}

/**
 * Earlier rows of which one has to end before the row at `own` is granted, or none if it is its turn. They are the
 * nearest such rows, so that a request that ends wakes few others.
 *
 * @template {Wanted & { over: AbortSignal }} Row
 * @param {Row[]} rows In order of arrival.
 * @param {number} own
 * @returns {Row[]}
 */
export function blockers(rows, own) {
  const ahead = [];
  for (let [at, lowest] = [own, Infinity]; at >= 0; at--) {
    const row = rows[at];
    if (!row || (at < own && row.over.aborted)) continue;
    lowest = Math.min(lowest, capacity(row));
    if (at < own && ahead.push(row) >= lowest) return capacity(row) === 1 ? [row] : ahead;
  }
  return [];
}
