// Backups of a cluster of objects, which the CLI restores.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { Probe, threeObjects } from "./probe.mjs";
import { Nodes, killAll } from "./runtime.mjs";

afterEach(killAll);

async function restored(probe, ...meanwhile) {
  const response = await fetch(`${probe.url}/backup`, { method: "POST", body: JSON.stringify([{}, ...meanwhile]) });
  if (!response.ok) assert.fail(await response.text());
  const nodes = await Nodes.start([]);
  await nodes.restore(Buffer.from(await response.arrayBuffer()));
  return nodes;
}

test("a backup has the writes that its seat missed, and none from after it began", async () => {
  const { probe } = await threeObjects();
  await probe.seat(1, "setMany", 40, 50_000, "a");
  await probe.seat(1, "stop");
  await probe.do("call", "put", "missed", "v", { bucket: "other" });
  await probe.seat(1, "start", 1);
  const nodes = await restored(probe, "setMany", 41, 1, "b");
  assert.equal(await nodes.cli("get", "missed", "--bucket=other"), "v");
  const reader = await new Probe(nodes.options).start();
  for (const key of ["k0", "k9", "k39"]) assert((await reader.do("call", "get", key)).value === "a".repeat(50_000));
  assert.equal((await nodes.cli("keys")).split("\n").length, 40);
});

test("a backup is read on demand, so it fails if its seat stops first", async () => {
  const probe = await new Probe({ objects: true, clusterSize: 1, peerTimeout: 60_000 }).start();
  await probe.seat(1, "start", 1, { bootstrap: true });
  await restored(probe);
  await probe.seat(1, "setMany", 14, 500_000, "a");
  for (let count = 0; count < 10; count++) await probe.do("cancelBackup");
  await restored(probe);
  await assert.rejects(restored(probe, "stopAfter", 1000), /terminated|truncated/);
});

test("a backup needs a running seat and a quorum", async () => {
  const { probe } = await threeObjects();
  for (const seat of [2, 3]) await probe.seat(seat, "stop");
  await probe.reaches(1, "waiting");
  await assert.rejects(probe.do("backup", { timeout: 200 }), /quorum/);
  await assert.rejects(probe.do("backup", { timeout: "soon" }), /options.timeout/);
  await assert.rejects(probe.seat(2, "backup"), /stopped/);
});
