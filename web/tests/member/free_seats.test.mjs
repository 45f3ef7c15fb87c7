// Devices with `seat: "free"` bootstrap a cluster only together with its founder.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks, fakeStorage } from "../hooks/fakes.mjs";

test("devices that choose their seats wait for the founder", { timeout: 120_000 }, async (t) => {
  const [links, storage] = [fakeLinks(), fakeStorage()];
  async function member(options) {
    // After a timeout, the hooks have run: a member that joined then would keep the process alive.
    const cluster = await join("demo", { links, clusterSize: 4, signal: t.signal, ...options });
    t.after(() => cluster.leave());
    return cluster;
  }
  const free = () => member({ seat: "free", memory: true, clusterSize: undefined });
  const founder = await member({ seat: 1, storage });
  const second = await free();
  await founder.leave();
  const [third, fourth] = [await free(), await free()];
  await assert.rejects(second.put("early", 1, { timeout: 2000 }), { code: "NoQuorum" });
  await (await member({ seat: 1, storage })).put("k", 2);
  assert.deepEqual([third.seat, fourth.seat, (await fourth.get("k")).value], [3, 4, 2]);
});
