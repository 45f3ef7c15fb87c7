// `cargo xtask bench instances`: three processes with "paxoskv/node", beside three with redlock and one Redis.
// `--short` runs one small round, to check the benchmark or a change. Its figures are rough.

import { execFileSync, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

/** @import { ChildProcess } from "node:child_process" */
/** @typedef {Record<string, number>} Figures */

/** `warmUp` and `calls` are locks per process. The times are in seconds. */
const FULL = { rounds: 3, warmUp: 200, calls: 1000, settle: 10, idle: 15 };
const SHORT = { rounds: 1, warmUp: 50, calls: 200, settle: 1, idle: 2 };
const SIZE = parseArgs({ options: { short: { type: "boolean" } } }).values.short ? SHORT : FULL;

const PEERS = ["127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483"];
const REDIS_PORT = "7489";

/** @type {(child: ChildProcess, command: string, count?: number) => Promise<number>} */
function ask(child, command, count) {
  return new Promise((answer, fail) => {
    const exited = () => fail(new Error(`a process has exited during "${command}"`));
    child.once("exit", exited).once("message", (number) => {
      child.off("exit", exited);
      answer(Number(number));
    });
    child.send({ command, count });
  });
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
  const total = (/** @type {typeof cpuOf} */ of) => [...all, ...servers].reduce((sum, child) => sum + of(child), 0);
  try {
    await Promise.all(all.map((child) => ask(child, "ready")));
    const startMs = performance.now() - started;

    for (const child of all) await ask(child, "lock and unlock", SIZE.warmUp);
    const beforeLocks = total(cpuOf);
    let lockMs = 0;
    for (const child of all) lockMs += (await ask(child, "lock and unlock", SIZE.calls)) / all.length;
    const lockCpuMs = ((total(cpuOf) - beforeLocks) * 1000) / (SIZE.calls * all.length);

    // The compiler and the garbage collector finish first.
    await sleep(SIZE.settle * 1000);
    const before = total(cpuOf);
    await sleep(SIZE.idle * 1000);
    const [idle, memory] = [((total(cpuOf) - before) / SIZE.idle) * 100, total(mebibytesOf)];

    await ask(holder, "hold");
    const taken = ask(waiter, "hold");
    await sleep(1000);
    const killed = performance.now();
    holder.kill("SIGKILL");
    await taken;
    return {
      "Lock and unlock, median time, ms": lockMs,
      "Lock and unlock, CPU of all processes, ms": lockCpuMs,
      "Start of the last process until all are ready, ms": startMs,
      "Memory per instance, MiB": memory / all.length,
      "Failover after `kill -9`, ms": performance.now() - killed,
      "Idle CPU per instance, % of a core": idle / all.length,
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
while (rounds.length < SIZE.rounds) rounds.push([await round("paxoskv"), await round("redlock")]);

const redis = /v=(\S+)/.exec(execFileSync("redis-server", ["--version"], { encoding: "utf8" }))?.[1];
const versions = `Node.js ${process.versions.node}, Redis ${redis}`;
console.log(`${cpus().length} cores of ${cpus()[0]?.model}, ${versions}, rounds: ${SIZE.rounds}\n`);
console.log("| | `paxoskv/node` | redlock and Redis | Ratio |\n|---|--:|--:|--:|");
for (const title of Object.keys(rounds[0]?.[0] ?? {})) {
  const pairs = rounds.map(([ours, theirs]) => ({ ours: ours[title] ?? NaN, theirs: theirs[title] ?? NaN }));
  const columns = [pairs.map(({ ours }) => ours), pairs.map(({ theirs }) => theirs)];
  const ratios = pairs.map(({ ours, theirs }) => ours / theirs);
  console.log(`| ${title} | ${[...columns, ratios].map(spread).join(" | ")} |`);
}
