// One application process of `../instances.mjs`. It answers each command with a number.

import { createRequire } from "node:module";

/** @typedef {{ ready(): Promise<unknown>, withLock(task: () => Promise<void>): Promise<unknown> }} Locks */

/** A dead holder's lock in Redis expires after this many milliseconds, which is the default of `sessionGrace`. */
const TTL = 8000;

const [system, data, addresses = ""] = process.argv.slice(2);

/** @returns {Promise<Locks>} */
async function withPaxosKv() {
  const { join } = await import(new URL("../../../web/pkg/node.js", import.meta.url).href);
  const cluster = await join("bench", { peers: addresses.split(","), secret: "a secret for the benchmark", data });
  return { ready: () => cluster.ready(), withLock: (task) => cluster.lock("job", task) };
}

/** @returns {Locks} */
function withRedlock() {
  const require = createRequire(new URL("../../../web/package.json", import.meta.url));
  const [Redis, Redlock] = [require("ioredis"), require("redlock")];
  const redis = new Redis(Number(addresses), "127.0.0.1");
  const redlock = new Redlock([redis], { retryCount: -1 });
  return {
    ready: () => redis.ping(),
    async withLock(task) {
      const lock = await redlock.lock("job", TTL);
      await task().finally(() => lock.unlock());
    },
  };
}

const started = system === "redlock" ? withRedlock() : withPaxosKv();

/** @type {Record<string, (locks: Locks, count: number) => Promise<number>>} */
const COMMANDS = {
  ready: (locks) => locks.ready().then(() => 0),
  async "lock and unlock"(locks, count) {
    const times = [];
    while (times.length < count) {
      const before = performance.now();
      await locks.withLock(async () => {});
      times.push(performance.now() - before);
    }
    return times.sort((one, other) => one - other)[count >> 1] ?? NaN;
  },
  hold: (locks) => new Promise((taken) => locks.withLock(() => new Promise(() => taken(0)))),
};

process.on("message", async (/** @type {{ command: string, count: number }} */ { command, count }) => {
  process.send?.((await COMMANDS[command]?.(await started, count)) ?? NaN);
});
