// Quotas in Node: `node --test`, once the package is built.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";

/** Returns a function that opens a seat, always in the same directory. */
function seatFor(t) {
  const parent = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
  t.after(() => fs.rmSync(parent, { recursive: true }));
  return (quota) => join("demo", { clusterSize: 1, transport: [], seat: 1, data: `${parent}/seat`, quota });
}

test("a store above its quota opens, refuses more, and recovers by erasing", async (t) => {
  const [open, value] = [seatFor(t), new Uint8Array(30_000)];
  const before = await open();
  for (const key of [1, 2, 3]) await before.set(key, value);
  await before.leave();
  const cluster = await open(70_000);
  try {
    const { storeBytes, quotaBytes } = await cluster.status();
    assert.deepEqual([storeBytes > 90_000, quotaBytes], [true, 70_000]);
    await assert.rejects(cluster.put(4, value), { code: "StoreFull" });
    await cluster.set(1, "shorter");
    await cluster.erase(2);
    assert.equal((await cluster.put(4, value)).won, true);
  } finally {
    await cluster.leave();
  }
});

test("the default follows the disk and the memory limit", async (t) => {
  for (const [memory, disk, expected] of [[16e6, 20e6, 1e6], [16e6, 5e6, 5e5]]) {
    t.mock.method(process, "constrainedMemory", () => memory);
    t.mock.method(fs, "statfsSync", () => ({ bavail: disk, bsize: 1 }));
    const cluster = await seatFor(t)();
    assert.equal((await cluster.status().finally(() => cluster.leave())).quotaBytes, expected);
    t.mock.restoreAll();
  }
});

test("the default follows a disk whose free space changes", { timeout: 60_000 }, async (t) => {
  let bavail = 20e6;
  t.mock.method(fs, "statfsSync", () => ({ bavail, bsize: 1 }));
  const cluster = await seatFor(t)();
  try {
    bavail = 1e6;
    while (!((await cluster.status()).quotaBytes < 1e6)) await sleep(50, undefined, { signal: t.signal });
    await assert.rejects(cluster.put(1, new Uint8Array(1e6)), { code: "StoreFull" });
  } finally {
    await cluster.leave();
  }
});

test("a small disk caps an explicit quota, and the error and the status name it", async (t) => {
  t.mock.method(fs, "statfsSync", () => ({ bavail: 1e6, bsize: 1 }));
  const cluster = await seatFor(t)(2 ** 30);
  try {
    const message = /seat 1 limits the store .* by disk space/;
    await assert.rejects(cluster.put(1, new Uint8Array(5e5)), { code: "StoreFull", message });
    await assert.rejects(cluster.set(1, new Uint8Array(5e5)), { code: "StoreFull", message });
    assert.match((await cluster.status()).warnings[0], message);
  } finally {
    await cluster.leave();
  }
});

test("a quota that is too small for locks is refused", async (t) => {
  await assert.rejects(seatFor(t)(512), { code: "InvalidArgument", message: /check its unit/ });
});

test("a quota must be a positive number of bytes", async (t) => {
  for (const quota of [0, -1, 1.5, "1MB"]) await assert.rejects(seatFor(t)(quota), /options\.quota/);
});
