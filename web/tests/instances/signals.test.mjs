// The option `leaveOnSignal`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { Worker } from "node:worker_threads";

import { join } from "../../pkg/node.js";
import { RUNTIMES, run, settings } from "./support.mjs";

/** Runs `signalled.mjs`, and sends it a signal while its job runs. */
async function interrupt(t, signal, options = {}, runtime = RUNTIMES.Node) {
  const all = { ...(await settings(options.count ?? 1)), leaveOnSignal: 600_000, sessionGrace: 600_000, ...options };
  const program = run(t, all, runtime, "signalled.mjs");
  assert.equal(await program.next(), "running");
  program.child.kill(signal);
  assert.equal(await program.next(), "stopping");
  return program;
}

describe("leaveOnSignal", { timeout: 300_000 }, () => {
  for (const [name, runtime] of Object.entries(RUNTIMES)) {
    test(`lets the job finish in ${name}, and then the signal ends the process`, async (t) => {
      const { ask, next, exited } = await interrupt(t, "SIGTERM", {}, runtime);
      assert.deepEqual([await ask("finish"), await next(), await exited], ["finished", "left", [null, "SIGTERM"]]);
    });
  }

  test("keeps all instances of a process until each has drained", async (t) => {
    const { ask, next, exited } = await interrupt(t, "SIGINT", { count: 3 });
    assert.deepEqual([await ask("finish"), await next(), await exited], ["finished", "left", [null, "SIGINT"]]);
  });

  test("leaves when the time is over", async (t) => {
    const { next, exited } = await interrupt(t, "SIGTERM", { leaveOnSignal: 20 });
    assert.deepEqual([await next(), await exited], ["left", [null, "SIGTERM"]]);
  });

  test("ends the process at a second signal", async (t) => {
    const { child, exited } = await interrupt(t, "SIGTERM");
    const repeat = setInterval(() => child.kill("SIGINT"), 50);
    assert.deepEqual(await exited.finally(() => clearInterval(repeat)), [null, "SIGINT"]);
  });

  test("leaves the exit to the application's own listener", async (t) => {
    const { ask, next, exited } = await interrupt(t, "SIGTERM", { handles: true });
    assert.equal(await next(), "handled");
    assert.deepEqual([await ask("finish"), await next(), await exited], ["finished", "left", [0, null]]);
  });

  test("does not take an exit hook for such a listener", async (t) => {
    const { ask, next, exited } = await interrupt(t, "SIGTERM", { hasExitHook: true });
    assert.deepEqual([await ask("finish"), await next(), await next()], ["finished", "left", "exit hook"]);
    assert.deepEqual(await exited, [null, "SIGTERM"]);
  });

  test("does not hide the application's other errors", async (t) => {
    const { child, exited } = await interrupt(t, "SIGTERM");
    child.stdin.write("crash\n");
    assert.deepEqual(await exited, [1, null]);
  });

  test("listens only while an instance needs it", async () => {
    const count = () => ["SIGTERM", "SIGINT"].map((signal) => process.listenerCount(signal));
    const [before, instances] = [count(), []];
    for (const [leaveOnSignal, added] of [[false, 0], [0, 1], [true, 1]]) {
      instances.push(await join("jobs", { ...(await settings(1)), leaveOnSignal }));
      assert.deepEqual(count(), before.map((listeners) => listeners + added));
    }
    await Promise.all(instances.map((instance) => instance.leave()));
    assert.deepEqual(count(), before);
  });

  test("is refused in a worker", async () => {
    const env = { OPTIONS: JSON.stringify({ ...(await settings(1)), leaveOnSignal: true }) };
    const [error] = await once(new Worker(new URL("signalled.mjs", import.meta.url), { env }), "error");
    assert.match(error.message, /options.leaveOnSignal: a worker gets no signals/);
  });
});
