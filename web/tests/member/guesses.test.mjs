// An update starts from a seat's own entry, which can be outdated.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tabOf } from "../../pkg/member/cluster.js";
import { join } from "../../pkg/paxoskv.js";

/** A cluster whose key `k` is 1, but whose guesses come from the key `guessed`. `reads` lists its quorum reads. */
async function open(t, guessed) {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  for (const [key, value] of [["k", 0], ["k", 1], ["o", 0]]) await cluster.set(key, value);
  const { core } = tabOf(cluster).node;
  const [get, reads] = [core.get.bind(core), []];
  t.mock.method(core, "get", (bucket, key, local, wait, time, isGuess) => {
    if (!isGuess) reads.push(key);
    return get(bucket, isGuess ? Uint8Array.of(0x61, guessed.charCodeAt(0)) : key, local, wait, time, isGuess);
  });
  return { cluster, reads };
}

test("an update of an existing key reads nothing", async (t) => {
  const { cluster, reads } = await open(t, "k");
  assert.deepEqual([(await cluster.update("k", (n) => n + 1)).value, reads], [2, []]);
});

test("an update from an outdated guess runs again", async (t) => {
  const [{ cluster }, seen] = [await open(t, "o"), []];
  assert.deepEqual([(await cluster.update("k", (n) => (seen.push(n), n + 1))).value, seen], [2, [0, 1]]);
});

test("a function that fails on an outdated guess runs again", async (t) => {
  const { cluster } = await open(t, "o");
  assert.equal((await cluster.update("k", (n) => (assert.ok(n > 0), n - 1))).value, 0);
});

test("a function that returns nothing only for an outdated guess runs again", async (t) => {
  const { cluster } = await open(t, "o");
  assert.equal((await cluster.update("k", (n) => n || undefined)).value, 1);
});

test("a result that is too large only for an outdated guess is computed again", async (t) => {
  const { cluster } = await open(t, "o");
  assert.equal((await cluster.update("k", (n) => n || "x".repeat(2 << 20))).value, 1);
});

test("a function that fails on the current value runs once", async (t) => {
  const [{ cluster }, change] = [await open(t, "k"), t.mock.fn(() => assert.fail("declined"))];
  await assert.rejects(cluster.update("k", change), /declined/);
  assert.equal(change.mock.callCount(), 1);
});

test("an update that fails on an outdated guess keeps its place", async (t) => {
  const { cluster } = await open(t, "o");
  const both = [cluster.update("k", (n) => (assert.ok(n > 0), n + 1)), cluster.update("k", (n) => n * 10)];
  assert.deepEqual((await Promise.all(both)).map(({ value }) => value), [2, 20]);
});
