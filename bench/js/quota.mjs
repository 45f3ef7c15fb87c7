// `node bench/js/quota.mjs [MiB] [workload...]`: fills one instance of "paxoskv/node" from `web/pkg` to its quota.
//
// A time per put that rises from tenth to tenth means that some operation is linear in the size of the store. The
// instance has no disk and no peers, so the figures are those of the replica and its bindings.

import { once } from "node:events";
import { createServer } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";

/** @import { AddressInfo } from "node:net" */
/** @import { Instance } from "../../web/js/node.js" */
/** @typedef {(key: string) => Promise<unknown>} Put */

const CLIENTS = 64;
/** The puts between two checks of the store's size. */
const BATCH = 1024;
const HOUR = 3_600_000;

/**
 * Each workload fills other indexes.
 * @type {Record<string, (cluster: Instance) => Promise<Put>>}
 */
const WORKLOADS = {
  permanent: async (cluster) => (key) => cluster.put(key, 1),
  erasable: async (cluster) => (key) => cluster.put(key, 1, { erasable: true }),
  deadline: async (cluster) => (key) => cluster.put(key, 1, { expiresIn: randomLifetime() }),
  sliding: async (cluster) => (key) => cluster.set(key, 1, { ttl: randomLifetime() }),
  async session(cluster) {
    const session = await cluster.openSession({ ttl: HOUR });
    return (key) => cluster.put(key, 1, { session });
  },
};

function randomLifetime() {
  return HOUR + Math.floor(Math.random() * HOUR);
}

/** Distinct keys in no order, so that they are not merely appended to sorted collections. */
function keyOf(/** @type {number} */ n) {
  return (Math.imul(n, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
}

async function freeAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {AddressInfo} */ (server.address());
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}

/**
 * Puts up to `BATCH` keys. All clients wait while the seat stalls, so a stall is the time between two replies.
 * @type {(put: Put, first: number) => Promise<{ puts: number, ms: number, stall: number, isFull: boolean }>}
 */
async function putBatch(put, first) {
  const started = performance.now();
  let [sent, puts, stall, last, isFull] = [0, 0, 0, started, false];
  async function client() {
    while (sent < BATCH && !isFull) {
      try {
        await put(keyOf(first + sent++));
        puts++;
      } catch (error) {
        if (/** @type {{ code?: string }} */ (error).code !== "StoreFull") throw error;
        isFull = true;
      }
      const now = performance.now();
      [stall, last] = [Math.max(stall, now - last), now];
    }
  }
  await Promise.all(Array.from({ length: CLIENTS }, client));
  return { puts, ms: performance.now() - started, stall, isFull };
}

/** @type {(cluster: Instance, put: Put, quota: number) => Promise<void>} */
async function fill(cluster, put, quota) {
  console.log("| Tenth | Keys | µs per put | Longest stall, ms |\n|--:|--:|--:|--:|");
  let [keys, isFull] = [0, false];
  for (let tenth = 1; !isFull; tenth++) {
    let [puts, ms, stall, bytes] = [0, 0, 0, 0];
    while (!isFull && (tenth === 10 || bytes < (quota * tenth) / 10)) {
      const batch = await putBatch(put, keys + puts);
      [puts, ms, stall, isFull] = [puts + batch.puts, ms + batch.ms, Math.max(stall, batch.stall), batch.isFull];
      // Timers and I/O get no turn while promises keep resolving.
      await nextTurn();
      bytes = (await cluster.status()).storeBytes ?? bytes;
    }
    keys += puts;
    if (puts > 0) console.log(`| ${tenth} | ${keys} | ${((ms * 1000) / puts).toFixed(1)} | ${stall.toFixed(1)} |`);
  }
}

const [mebibytes = "64", ...chosen] = process.argv.slice(2);
const quota = Math.round(Number(mebibytes) * 2 ** 20);
if (!(quota > 0) || chosen.some((name) => !Object.hasOwn(WORKLOADS, name))) {
  console.error(`usage: node bench/js/quota.mjs [MiB] [${Object.keys(WORKLOADS).join(" | ")}]...`);
  process.exit(2);
}

/** @type {typeof import("../../web/js/node.js")} */
const { join } = await import(new URL("../../web/pkg/node.js", import.meta.url).href);
for (const [name, prepare] of Object.entries(WORKLOADS)) {
  if (chosen.length > 0 && !chosen.includes(name)) continue;
  console.log(`\n${name}, ${mebibytes} MiB\n`);
  const cluster = await join(`quota-${name}`, { peers: await freeAddress(), memory: true, quota });
  try {
    await fill(cluster, await prepare(cluster), quota);
  } finally {
    await cluster.leave();
  }
}
