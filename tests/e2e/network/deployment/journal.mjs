// Appends what clients do to the file in `JOURNAL`, which `journal.rs` checks. Several processes can share that file.

import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** @typedef {{ value: unknown, generation: number | null }} Found */
/**
 * Each call resolves to `null` if it has failed.
 *
 * @typedef {object} Store
 * @property {(key: string, value: string) => Promise<Found | null>} put
 * @property {(key: string) => Promise<Found | null>} get
 */

/** @type {Found} */
export const VACANT = { value: null, generation: null };

/** Clients compete for a new key after this many nanoseconds. */
const KEY_PERIOD = 250e6;

/** Nanoseconds on the monotonic clock, which all processes share. */
export const now = () => Number(process.hrtime.bigint());

/** @type {(event: string, fields?: object) => void} */
export const record = (event, fields) =>
  appendFileSync(process.env.JOURNAL, `${JSON.stringify({ event, ...fields })}\n`);

/**
 * Records a call before it is sent, because its process may end, and again with its result.
 *
 * @type {(request: object, send: () => Promise<Found | null>) => Promise<Found | null>}
 */
async function call(request, send) {
  const line = { id: randomUUID(), ...request, call_ns: now() };
  record("call", line);
  const found = await send();
  if (found) record("call", { ...line, return_ns: now(), ok: { value: found.value, generation: found.generation } });
  return found;
}

/**
 * Puts the current write-once key, and reads a recent one. Resolves to the keys that were seen to have a value.
 *
 * @type {(store: Store) => Promise<string[]>}
 */
export async function writeAndRead(store) {
  await sleep(Math.random() * 200);
  const period = Math.floor(now() / KEY_PERIOD);
  const [key, value, earlier] = [`key-${period}`, randomUUID(), `key-${period - Math.floor(Math.random() * 20)}`];
  const written = await call({ op: "put", key, value }, () => store.put(key, value));
  const read = await call({ op: "get", key: earlier }, () => store.get(earlier));
  return [written?.value && key, read?.value && earlier].filter(Boolean);
}
