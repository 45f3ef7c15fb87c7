// Rolling restarts under jobs, while syncs stall. `PAXOSKV_TEST_RESTARTS` sets their number.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { RUNTIMES, run, settings } from "./support.mjs";

const RESTARTS = Number(process.env.PAXOSKV_TEST_RESTARTS ?? 30);
const HUNG_DISK = fileURLToPath(new URL("../../../tests/e2e/cluster/operations/hung_disk.c", import.meta.url));

/** Stalls each set of disks in turn, for each of these times. The longest outlasts an instance's `suspend_after`. */
async function stall(switches, signal) {
  const times = [5000, 400, 1500, 3000];
  for (let round = 0; !signal.aborted; round++) {
    const stalled = switches.filter((_, index) => (7 - (round % 7)) & (1 << index));
    for (const file of stalled) writeFileSync(file, "");
    await sleep(times[round % times.length]);
    for (const file of stalled) rmSync(file);
    await sleep(1000);
  }
}

const OPTIONS = { timeout: 60_000 * (RESTARTS + 1), skip: process.platform !== "linux" };

test("no job overlaps another, and no disk aborts one", OPTIONS, async (t) => {
  const { data, ...options } = await settings();
  const [JOURNAL, LD_PRELOAD] = [`${data}/journal`, `${data}/hung.so`];
  execFileSync("cc", ["-shared", "-fPIC", "-o", LD_PRELOAD, HUNG_DISK]);
  const switches = [0, 1, 2].map((index) => `${data}/hung-${index}`);
  const start = async (index) => {
    const env = { JOURNAL, LD_PRELOAD, HUNG_DISK_SWITCH: switches[index] };
    const own = { ...options, data: `${data}/${index}`, listen: options.peers[index] };
    const instance = run(t, own, RUNTIMES.Node, "worker.mjs", env);
    await instance.next();
    return instance;
  };
  const stop = async ({ child, exited }) => {
    appendFileSync(JOURNAL, `${JSON.stringify({ pid: child.pid, event: "signal" })}\n`);
    child.kill("SIGTERM");
    assert.deepEqual(await exited, [null, "SIGTERM"]);
  };
  const journal = () => readFileSync(JOURNAL, "utf8").split("\n").filter(Boolean).map((line) => JSON.parse(line));
  const nextJob = async () => {
    const count = () => journal().filter(({ event }) => event === "start").length;
    for (const before = count(); count() === before; ) await sleep(50, undefined, { signal: t.signal });
  };

  writeFileSync(JOURNAL, "");
  const instances = await Promise.all([0, 1, 2].map(start));
  await nextJob();
  const done = new AbortController();
  const stalling = stall(switches, done.signal);
  try {
    for (let restart = 0; restart < RESTARTS; restart++) {
      await nextJob();
      // Every other restart meets the holder, and the rest take turns.
      const { pid } = journal().findLast(({ event }) => event === "start");
      const index = restart % 2 ? instances.findIndex(({ child }) => child.pid === pid) : (restart / 2) % 3;
      await stop(instances[index]);
      instances[index] = await start(index);
    }
  } finally {
    done.abort();
    await stalling;
  }

  const signalled = new Set();
  let [running, lastToken, jobs, drained] = [undefined, -1, 0, 0];
  for (const { pid, event, fencingToken, stoppedBy } of journal()) {
    if (event === "signal") signalled.add(pid);
    else if (event === "start") {
      assert.equal(running, undefined, `job ${fencingToken} starts before another has ended`);
      assert(fencingToken > lastToken);
      [running, lastToken] = [fencingToken, fencingToken];
    } else {
      assert(!stoppedBy || (stoppedBy === "Closed" && signalled.has(pid)), `job ${fencingToken}: ${stoppedBy}`);
      [running, jobs, drained] = [undefined, jobs + 1, drained + (stoppedBy ? 1 : 0)];
    }
  }
  t.diagnostic(`${RESTARTS} restarts, ${jobs} jobs, of which ${drained} finished during a drain`);
  assert(drained > 0, "no restart met a holder");
});
