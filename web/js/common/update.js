// The read-modify-write loop of `update`.

/** @typedef {import("../types/cluster.js").Found} Found */
/** @typedef {import("../types/cluster.js").Chosen} Chosen */

export const WRITE_ONCE = "this key is write-once: create keys that change with set or { mutable: true }";

/**
 * Wraps the function of an update. One that changes the value in place and returns nothing would erase that value.
 *
 * @param {(value: unknown) => unknown} change
 * @param {string} what Names the key.
 * @param {new (code: string, message: string) => Error} PaxosError The entry point's error class.
 */
export const mustReturn = (change, what, PaxosError) => async (/** @type {unknown} */ old) => {
  const value = await change(old);
  if (value !== undefined) return value;
  throw new PaxosError("InvalidArgument", `${what}: the function of update returned undefined; return the new value`);
};

export const MIXED_TTL = "options.ttl: cannot be combined with session, boundTo, expiresIn or until";

/**
 * Whether a TTL comes with another lease. A node refuses that only for a vacant key, because a swap has no leases.
 *
 * @param {Partial<Record<"ttl" | "session" | "boundTo" | "expiresIn" | "until", unknown>>} options
 */
export const mixesTtl = ({ ttl, session, boundTo, expiresIn, until }) =>
  ttl !== undefined && [session, boundTo, expiresIn, until].some((lease) => lease !== undefined && lease !== Infinity);

/** How long a function may run before the next update starts, in milliseconds. It may be waiting for that update. */
const PATIENCE = 1000;

/** The time from which a function needs more than an ordinary turn, in milliseconds. */
export const SLOW = 1500;

/** @typedef {Map<string, { done?: Promise<unknown>, timeout: number }>} Queues A client's updates of each key. */

/** @type {WeakMap<object, Queues>} */
const clients = /* @__PURE__ */ new WeakMap();

/** @param {object} client */
export function queuesOf(client) {
  const queues = clients.get(client) ?? new Map();
  clients.set(client, queues);
  return queues;
}

/**
 * @typedef {object} Steps
 * @property {string} what Names the key in errors.
 * @property {(turn?: Promise<unknown>) => Promise<Found | undefined>} get Awaits `turn`, and then gets the entry.
 * @property {(value: unknown) => Promise<Chosen>} put
 * @property {(version: Found, value: unknown) => Promise<Chosen | undefined>} swap
 */

/**
 * Runs a client's updates of one key in order, so that they do not make each other lose. Each writes until it wins.
 * Only a known loss is retried: after an error the write may have taken effect.
 *
 * @param {Queues} queues
 * @param {string} name Identifies the key.
 * @param {(value: unknown) => unknown} change
 * @param {Steps} steps
 * @param {new (code: string, message: string) => Error} PaxosError The entry point's error class.
 * @param {number} took How long `change` ran in the try before, in milliseconds.
 * @returns {Promise<any>}
 */
export async function updateInTurn(queues, name, change, steps, PaxosError, took = 0) {
  /** @type {any} Lets the next update start. */
  let release;
  let timer;
  let hasYielded = false;
  const queue = queues.get(name) ?? { timeout: PATIENCE };
  const turn = queue.done;
  /** @type {Promise<unknown>} */
  const own = new Promise((resolve) => (release = resolve)).then(() => queue.done === own && queues.delete(name));
  queue.done = own;
  queues.set(name, queue);
  const yieldTurn = () => {
    hasYielded = true;
    queue.timeout *= 2;
    release();
  };
  try {
    for (let current = await steps.get(turn); ; ) {
      if (current && current.revision === undefined) throw new PaxosError("WriteOnce", `${steps.what}: ${WRITE_ONCE}`);
      timer = setTimeout(yieldTurn, queue.timeout + 2 * took);
      const start = performance.now();
      const value = await change(current?.value);
      took = performance.now() - start;
      clearTimeout(timer);
      current = await (current ? steps.swap(current, value) : steps.put(value));
      if (/** @type {Chosen | undefined} */ (current)?.won) return current;
      // The client's other updates may have overtaken this one, and would do so for ever.
      if (hasYielded || took > SLOW) break;
    }
  } finally {
    clearTimeout(timer);
    release(turn);
  }
  return updateInTurn(queues, name, change, steps, PaxosError, took);
}
