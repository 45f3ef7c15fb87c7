// A seat's SQLite store.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { Probe, thirdVote } from "./probe.mjs";
import { eventually, killAll } from "./runtime.mjs";

afterEach(killAll);

async function alone(options) {
  const probe = await new Probe({ objects: true, clusterSize: 1, ...options }).start();
  await probe.seat(1, "start", 1, { bootstrap: true });
  return probe;
}

test("the store meets its contract", async () => {
  const probe = await new Probe({ objects: true }).start();
  await assert.doesNotReject(probe.seat(1, "checkStorage"));
});

test("no vote leaves before sync has resolved", async () => {
  const { probe, nodes } = await thirdVote();
  await nodes.kill(2);
  await nodes.cli("put", "before", "v");
  await probe.seat(3, "holdSync");
  await assert.rejects(nodes.cli("put", "k", "v", "--timeout=2s"), /quorum|timed out/);
  await probe.seat(3, "releaseSync");
  assert.equal(await nodes.cli("put", "k", "v"), "v");
});

test("entries over 2 MB are split into rows, compacted, and read after a kill", async () => {
  const probe = await alone({ maxValue: 4 << 20, peerTimeout: 60_000 });
  for (const seed of [1, 2, 3, 4]) assert.equal(await probe.do("putLarge", seed), true);
  await probe.kill();
  await probe.start();
  assert.equal(await probe.do("hasLarge", 4), true);
  // If the kill lost the last decision, that read logged another ballot. Opening the store compacts it.
  await probe.seat(1, "stop");
  await probe.seat(1, "start", 1);
  const sizes = "SELECT max(length(bytes)) AS row, sum(length(bytes)) AS total FROM paxoskv_log";
  const [{ row, total }] = await probe.seat(1, "sql", sizes);
  assert(row < 2e6 && total > 3e6 && total < 12e6, `${row} of ${total}`);
});

test("a seat refuses writes beyond its default quota, restarts, and recovers by erasing", async () => {
  const probe = await alone({ peerTimeout: 60_000 });
  for (let at = 0; at < 12; at++) await probe.seat(1, "setZeros", at % 8, 1e6);
  assert.equal((await probe.seat(1, "status")).warning, undefined);
  await probe.kill();
  await probe.start();
  await assert.rejects(probe.seat(1, "setZeros", "more", 1e6), /store is full/);
  await probe.do("call", "erase", 0);
  await probe.seat(1, "setZeros", "more", 1e6);
});

test("a seat warns before its data outgrows its memory, and again after a restart", async () => {
  const probe = await alone({ peerTimeout: 60_000, quota: 64 << 20 });
  const write = async (keyOf) => {
    for (let at = 0; at < 20; at++) await probe.seat(1, "setZeros", keyOf(at), 1e6);
  };
  await write(() => "compacted");
  assert.deepEqual(await probe.seat(1, "status"), { state: "voting", seat: 1 });
  await write((at) => at);
  assert.match((await probe.seat(1, "status")).warning, /128 MB/);
  await eventually(() => assert.match(probe.log, /seat 1: .*128 MB/));
  await probe.kill();
  await probe.start();
  assert.match((await probe.seat(1, "status")).warning, /128 MB/);
});

test("a damaged or newer store is refused", async () => {
  const probe = await alone();
  const newest = "number = (SELECT max(number) FROM paxoskv_log)";
  for (const [damage, message] of [
    [`DELETE FROM paxoskv_log WHERE ${newest}`, /damaged/],
    [`UPDATE paxoskv_log SET last = 0 WHERE ${newest}`, /damaged/],
    [`UPDATE paxoskv_log SET bytes = unhex(hex(bytes) || '00') WHERE ${newest}`, /damaged/],
    ["DROP TABLE paxoskv_store", /damaged/],
    ["UPDATE paxoskv_store SET format = 2", /format 2/],
  ]) {
    await probe.seat(1, "start", 1, { bootstrap: true });
    assert.equal((await probe.do("call", "put", "k", 1)).won, true);
    await probe.seat(1, "stop");
    await probe.seat(1, "sql", damage);
    await assert.rejects(probe.seat(1, "start", 1), message, damage);
    await probe.seat(1, "stop", { erase: true });
  }
});

test("a small batch writes one row, and an empty one none", async () => {
  const probe = await new Probe({ objects: true }).start();
  await probe.seat(1, "writeEntries", [[1]]);
  await probe.seat(1, "rowsWritten");
  await probe.seat(1, "writeEntries", [[0], [255]], [], [[2]]);
  assert.equal(await probe.seat(1, "rowsWritten"), 3, "the opening and two batches");
  await probe.seat(1, "writeEntries", [Array(16 << 10).fill(7)], [[3]]);
  const rows = await probe.seat(1, "sql", "SELECT hex(substr(bytes, 1, 5)) AS hex FROM paxoskv_log");
  assert.deepEqual(rows.map(({ hex }) => hex), ["0100FF02", "0707070707", "03"]);
});

test("golden: format 1", async () => {
  const probe = await alone();
  const { keys } = await probe.seat(1, "inspect");
  assert.deepEqual(keys, [["paxoskv/role/1", { seat: 1, running: true }]]);
  await probe.seat(2, "writeEntries", [[1, 2], [255]]);
  assert.deepEqual(await probe.seat(2, "sql", "SELECT * FROM paxoskv_store"), [{ format: 1, opening: 1, pieces: 2 }]);
  assert.deepEqual(await probe.seat(2, "sql", "SELECT number, last, hex(bytes) AS hex FROM paxoskv_log"), [
    { number: 1, last: 1, hex: "0102" },
    { number: 2, last: 1, hex: "FF" },
  ]);
});
