// The client of "paxoskv/http" in the benchmark of regions. It mirrors `sample` in bench/src/parts/regions.rs.

import { connect } from "../../web/js/http.js";

/**
 * @typedef {import("../../web/js/http.js").Client} Client
 * @typedef {{ swapped: string, version: import("../../web/js/http.js").Version, set: string }} OwnKeys
 */

const VALUE = "v".repeat(64);
const KEY_LENGTH = 16;

/** @type {() => string} */
const newKey = () => `k${crypto.randomUUID().replaceAll("-", "")}`.slice(0, KEY_LENGTH);

/** @type {<T extends { won: boolean }>(written: T | undefined) => T} */
function won(written) {
  if (!written?.won) throw new Error("a write lost");
  return written;
}

/** @type {(client: Client) => Promise<OwnKeys>} */
async function createKeys(client) {
  const [swapped, set] = [newKey(), newKey()];
  const version = won(await client.put(swapped, VALUE, { mutable: true }));
  await client.set(set, 0);
  return { swapped, version, set };
}

/** @type {((client: Client, keys: OwnKeys, round: number) => Promise<unknown>)[]} In the order of the table's columns. */
const CALLS = [
  (client) => client.put(newKey(), VALUE).then(won),
  async (client, keys) => {
    keys.version = won(await client.swap(keys.swapped, keys.version, VALUE));
  },
  (client, keys, round) => client.set(keys.set, round),
  async (client, keys) => {
    if (!(await client.get(keys.swapped))) throw new Error(`the key ${keys.swapped} is absent`);
  },
  (client, keys) => client.lock(keys.set, () => {}),
];

/**
 * Makes each kind of call in turn for `time`, and at least once for each key. All times are in milliseconds.
 *
 * @param {{ address: string, pass: string, keys: number, time: number, maxPause: number }} plan
 * @returns {Promise<number[][]>} The durations of each kind of call.
 */
export async function sample({ address, pass, keys, time, maxPause }) {
  const client = connect(address, { pass });
  const own = await Promise.all(Array.from({ length: keys }, () => createKeys(client)));
  // Only the first lock waits for a session.
  await client.lock(newKey(), () => {});
  const columns = CALLS.map((call) => ({ call, times: /** @type {number[]} */ ([]) }));
  const end = performance.now() + time;
  for (let round = 0; round < keys || performance.now() < end; round++) {
    for (const { call, times } of columns) {
      await new Promise((resolve) => setTimeout(resolve, Math.random() * maxPause));
      const called = performance.now();
      await call(client, /** @type {OwnKeys} */ (own[round % keys]), round);
      times.push(performance.now() - called);
    }
  }
  await client.leave();
  return columns.map(({ times }) => times);
}
