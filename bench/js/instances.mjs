// `cargo xtask bench instances`: three processes with "paxoskv/node", beside three with redlock and one Redis.

import { fork, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { setTimeout as sleep } from "node:timers/promises";

/** @import { ChildProcess } from "node:child_process" */
/** @typedef {Record<string, number>} Figures */

const ROUNDS = 3;
const IDLE_SECONDS = 15;
const PEERS = ["127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483"];
const REDIS_PORT = "7489";

/** @type {(child: ChildProcess, command: string) => Promise<number>} */
async function ask(child, command) {
  child.send(command);
  return (await once(child, "message"))[0];
}

/** The CPU time of all threads, in seconds. Linux counts it in hundredths. */
function cpuOf(/** @type {ChildProcess} */ { pid }) {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

function mebibytesOf(/** @type {ChildProcess} */ { pid }) {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
}

/** @param {string} data */
async function startRedis(data) {
  const durable = ["--dir", data, "--appendonly", "yes", "--appendfsync", "always"];
  const options = ["--port", REDIS_PORT, "--bind", "127.0.0.1", ...durable];
  const redis = spawn("redis-server", options, { stdio: ["ignore", "pipe", "inherit"] });
  await new Promise((ready, fail) => {
    redis.stdout.on("data", (text) => String(text).includes("Ready to accept") && ready(undefined));
    redis.once("exit", () => fail(new Error(`redis-server has exited: is port ${REDIS_PORT} free?`)));
  });
  return redis;
}

/** @type {(system: string) => Promise<Figures>} */
async function round(system) {
  const data = mkdtempSync(`${tmpdir()}/paxoskv-bench-`);
  const servers = system === "redlock" ? [await startRedis(data)] : [];
  const script = fileURLToPath(new URL("instances/process.mjs", import.meta.url));
  const start = () => fork(script, [system, data, system === "redlock" ? REDIS_PORT : PEERS.join()]);
  const [holder, waiter] = [start(), start()];
  await sleep(3000);
  const [started, last] = [performance.now(), start()];
  const all = [holder, waiter, last];
  try {
    await Promise.all(all.map((child) => ask(child, "ready")));
    const startMs = performance.now() - started;
    let lockMs = 0;
    for (const child of all) lockMs += (await ask(child, "lock and unlock")) / all.length;

    // The compiler and the garbage collector finish first.
    await sleep(10_000);
    const total = (/** @type {typeof cpuOf} */ of) => [...all, ...servers].reduce((sum, child) => sum + of(child), 0);
    const before = total(cpuOf);
    await sleep(IDLE_SECONDS * 1000);
    const [idle, memory] = [((total(cpuOf) - before) / IDLE_SECONDS) * 100, total(mebibytesOf)];

    await ask(holder, "hold");
    const taken = ask(waiter, "hold");
    await sleep(1000);
    const killed = performance.now();
    holder.kill("SIGKILL");
    await taken;
    return {
      "Start of the last process until all are ready, ms": startMs,
      "Lock and unlock, median, ms": lockMs,
      "Failover after `kill -9`, ms": performance.now() - killed,
      "Idle CPU per instance, % of a core": idle / all.length,
      "Memory per instance, MiB": memory / all.length,
    };
  } finally {
    const running = [...all, ...servers].filter((child) => child.kill("SIGKILL"));
    await Promise.all(running.map((child) => once(child, "exit")));
    rmSync(data, { recursive: true });
  }
}

/** The median and the range. */
function spread(/** @type {number[]} */ values) {
  const digits = { maximumSignificantDigits: 3 };
  const sorted = values.toSorted((one, other) => one - other).map((value) => value.toLocaleString("en", digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]}–${sorted.at(-1)})`;
}

/** @type {[Figures, Figures][]} */
const rounds = [];
while (rounds.length < ROUNDS) rounds.push([await round("paxoskv"), await round("redlock")]);

console.log(`${cpus().length} cores of ${cpus()[0]?.model}, Node.js ${process.versions.node}, ${ROUNDS} rounds\n`);
console.log("| | `paxoskv/node` | redlock and Redis | Ratio |\n|---|--:|--:|--:|");
for (const title of Object.keys(rounds[0]?.[0] ?? {})) {
  const pairs = rounds.map(([ours, theirs]) => ({ ours: ours[title] ?? NaN, theirs: theirs[title] ?? NaN }));
  const columns = [pairs.map(({ ours }) => ours), pairs.map(({ theirs }) => theirs)];
  const ratios = pairs.map(({ ours, theirs }) => ours / theirs);
  console.log(`| ${title} | ${[...columns, ratios].map(spread).join(" | ")} |`);
}
