// The read-modify-write loop of `update`.

/** @typedef {import("../types/cluster.js").Found} Found */
/** @typedef {import("../types/cluster.js").Chosen} Chosen */

export const WRITE_ONCE = "this key is write-once: create keys that change with set or { mutable: true }";

/**
 * Writes until a write wins. Only a known loss is retried: after an error the write may have taken effect.
 *
 * @param {Found | undefined} current The key's entry, as just read.
 * @param {object} steps
 * @param {(value: unknown) => unknown} steps.change
 * @param {(value: unknown) => Promise<Chosen>} steps.create
 * @param {(version: Found, value: unknown) => Promise<Chosen | undefined>} steps.swap
 * @param {new (code: string, message: string) => Error} PaxosError The entry point's error class.
 * @returns {Promise<any>}
 */
export async function updateFrom(current, { change, create, swap }, PaxosError) {
  for (;;) {
    if (current && current.revision === undefined) throw new PaxosError("WriteOnce", WRITE_ONCE);
    const value = await change(current?.value);
    const chosen = await (current ? swap(current, value) : create(value));
    if (chosen?.won) return chosen;
    current = chosen;
  }
}
