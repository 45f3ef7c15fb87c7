// Instances in processes of their own.

import assert from "node:assert/strict";
import { test } from "node:test";

import { RUNTIMES, run, settings } from "./support.mjs";

const LIMIT = { timeout: 180_000 };

test("Node, Deno and Bun share a cluster and a directory, and exit after leaving", LIMIT, async (t) => {
  const options = await settings();
  for (const start of [0, 3]) {
    const instances = Object.values(RUNTIMES).map((runtime) => run(t, options, runtime));
    const states = await Promise.all(instances.map(({ ask }) => ask("ready")));
    assert.deepEqual(states.map(({ seat }) => seat).sort(), [1, 2, 3]);
    const counts = await Promise.all(instances.map(({ ask }) => ask("count")));
    assert.deepEqual(counts.sort(), [start + 1, start + 2, start + 3]);
    for (const { child, exited } of instances) {
      child.stdin.end();
      assert.deepEqual(await exited, [0, null]);
    }
  }
});

test("a blocked holder keeps its lock, and a killed one loses it", LIMIT, async (t) => {
  const options = await settings();
  const [holder, waiter, third] = [1, 2, 3].map(() => run(t, options));
  await Promise.all([holder, waiter, third].map(({ ask }) => ask("ready")));
  const first = await holder.ask("lock");
  let second;
  const waiting = waiter.ask("lock").then((token) => (second = token));
  assert.deepEqual(await holder.ask("block"), { isHeld: true });
  assert.equal(second, undefined);
  holder.child.kill("SIGKILL");
  assert((await waiting) > first);
  assert((await run(t, options).ask("ready")).seat, "its directory is free again");
});

test("the workers of node:cluster take one address each", LIMIT, async (t) => {
  const { next } = run(t, await settings(), RUNTIMES.Node, "primary.mjs");
  assert.deepEqual([await next(), await next(), await next(), await next()].sort(), [0, 1, 2, 3]);
});
