// An instance that answers commands on its standard input, and leaves when that ends.

import { createInterface } from "node:readline";

import { join } from "../../pkg/node.js";
import { fill } from "../releases/data.js";

const cluster = await join("jobs", JSON.parse(process.env.OPTIONS));
let lock;

const commands = {
  ready: () => cluster.ready().then(() => ({ seat: cluster.seat, address: cluster.address })),
  async lock() {
    lock = await new Promise((taken) => cluster.lock("job", (held) => new Promise(() => taken(held))).catch(() => {}));
    return lock.fencingToken;
  },
  async block() {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
    await cluster.set("awake", true);
    return { isHeld: !lock.signal.aborted };
  },
  count: async () => (await cluster.update("count", (count = 0) => count + 1)).value,
  backup: () => cluster.backup(process.env.BACKUP).then(() => true),
  recover: () => cluster.recover({ confirm: true }).then(Boolean, () => false),
  fill: () => fill(cluster),
  stores: async () => (await cluster.status()).seats.map(({ store }) => store),
  size: async () => (await cluster.status()).clusterSize,
  memory: () => process.memoryUsage().rss,
};

for await (const line of createInterface(process.stdin)) console.log(JSON.stringify(await commands[line]()));
await cluster.leave();
