// The life cycle of a `Seat`, and who may link to it.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { afterEach, test } from "node:test";

import { Probe, thirdVote, threeObjects } from "./probe.mjs";
import { Nodes, eventually, killAll } from "./runtime.mjs";

afterEach(killAll);

test("the links meet their contract", async () => {
  const probe = await new Probe({ objects: true }).start();
  await assert.doesNotReject(probe.seat(1, "checkLinks"));
});

test("a forwarded request cannot become a link", async () => {
  const { probe } = await threeObjects();
  const upgrade = (headers) =>
    probe.do("forward", "https://seat.invalid/paxoskv/1", { Upgrade: "websocket", ...headers });
  assert.equal(await upgrade({}), 403);
  for (const token of ["", "undefined", (await probe.seat(2, "linkToken")).token]) {
    assert.equal(await upgrade({ "Paxoskv-Link-Token": token }), 403);
  }
  assert.equal(await upgrade({ "Paxoskv-Link-Token": (await probe.seat(1, "linkToken")).token }), 101);
});

test("the alarm restarts a seat without a request, and is set again", async () => {
  const { probe, nodes } = await thirdVote();
  const { alarm } = await probe.seat(3, "inspect");
  assert(alarm + 60_000 < Date.now() + 70_000, "even a late alarm must come before the earliest eviction");
  await Promise.all([probe.kill(), nodes.kill(2)]);
  await probe.start();
  assert.equal(await nodes.cli("put", "k", "v"), "v");
  await eventually(async () => assert((await probe.seat(3, "inspect")).alarm > alarm));
});

test("a stopped seat has no alarm, and only start brings it back", async () => {
  const { probe } = await threeObjects();
  await probe.seat(1, "stop");
  await probe.kill();
  await probe.start();
  await probe.do("call", "put", "k", 1);
  assert.deepEqual(await probe.seat(1, "status"), { state: "stopped", seat: 1 });
  assert.equal((await probe.seat(1, "inspect")).alarm, null);
  await probe.seat(2, "stop");
  await probe.reaches(3, "waiting", /stopped/);
  await Promise.all([probe.seat(1, "start", 1), probe.seat(1, "start", 1)]);
  assert.equal((await probe.seat(1, "call", "put", "other", 1)).won, true);
});

test("a seat that lost its data votes only after it is replaced", async () => {
  const { probe, nodes } = await thirdVote();
  await nodes.cli("put", "k", "v");
  await probe.kill();
  rmSync(`${probe.directory}/store`, { recursive: true });
  await probe.start();
  assert.deepEqual(await probe.seat(3, "status"), { state: "stopped" });
  await probe.seat(3, "start", 3);
  await probe.reaches(3, "failed", /paxoskv replace 3/);
  await nodes.cli("replace", "3");
  await probe.seat(3, "start", 3);
  await probe.reaches(3, "voting");
  await nodes.kill(2);
  assert.equal(await nodes.cli("put", "other", "v"), "v");
  assert.equal((await probe.seat(3, "call", "get", "k")).value, "v");
});

test("a majority that lost its data bootstraps no second cluster", async () => {
  const { probe } = await threeObjects();
  await probe.do("call", "put", "k", "first");
  await probe.seat(3, "stop");
  // They remember that they were started, but none of their votes.
  for (const seat of [1, 2]) await probe.seat(seat, "sql", "DROP TABLE paxoskv_store; DROP TABLE paxoskv_log");
  await probe.kill();
  await probe.start();
  await assert.rejects(probe.do("call", "put", "k", "second", { timeout: 2000 }), /NoQuorum|Timeout/);
  await probe.reaches(1, "waiting");
});

test("new seats wait for permission to bootstrap, and say so", async () => {
  const probe = await new Probe({ objects: true }).start();
  for (const seat of [1, 2]) await probe.seat(seat, "start", seat);
  await assert.rejects(probe.do("call", "put", "k", 1, { timeout: 1000 }), /NoQuorum|Timeout/);
  await probe.reaches(1, "waiting", /bootstrap: true/);
  for (const seat of [1, 2]) await probe.seat(seat, "start", seat, { bootstrap: true });
  assert.deepEqual(await probe.do("linkedSeats", { clusterSize: 4 }), [1, 2]);
});

test("a new object takes over a seat, and the replaced one stops its alarm", async () => {
  const { probe } = await threeObjects();
  await probe.seat(4, "start", 4);
  await probe.do("call", "replace", 3, { with: 4, timeout: 60_000 });
  await probe.reaches(3, "stopped", /taken out/);
  assert.equal((await probe.seat(3, "inspect")).alarm, null);
  await eventually(async () => assert.deepEqual(await probe.seat(4, "status"), { state: "voting", seat: 3 }));
  await probe.seat(1, "stop");
  assert.equal((await probe.do("call", "put", "k", 1)).won, true);
  assert.deepEqual(await probe.do("linkedSeats", { clusterSize: 4 }), [2, 3]);
});

test("a cluster of objects grows", async () => {
  const { probe } = await threeObjects();
  for (const seat of [4, 5]) await probe.seat(seat, "start", seat);
  await probe.do("call", "resize", 5, { timeout: 60_000 });
  for (const seat of [4, 5]) await probe.reaches(seat, "voting");
  for (const seat of [1, 2]) await probe.seat(seat, "stop");
  assert.equal((await probe.do("call", "put", "k", 1)).won, true);
});

test("start reports a wrong configuration, and sets no alarm", async () => {
  for (const [options, settings, args, message] of [
    [null, {}, [1], /Seat has no options/],
    [{ ws: "ftp://127.0.0.1" }, {}, [1], /options.ws/],
    [{ objects: true, data: "d" }, {}, [1], /options.data: not supported/],
    [{ objects: true }, { sql: false }, [1], /new_sqlite_classes/],
    [{ objects: true }, {}, [2], /in the object "seat-2"/],
    [{ objects: true }, {}, [], /seat: expected a number/],
    [{ objects: true }, {}, [1, { bootstrap: "false" }], /options.bootstrap: expected true or false/],
  ]) {
    const probe = await new Probe(options, settings).start();
    await assert.rejects(probe.seat(1, "start", ...args), message);
    assert.equal((await probe.seat(1, "inspect")).alarm, null);
  }
});

test("the status explains unreachable nodes, a wrong secret and a wrong name", async () => {
  const nodes = await Nodes.start([]);
  const seat = async (wrong) => {
    const probe = await new Probe({ ...nodes.options, ...wrong }, { date: "2025-01-01" }).start();
    await probe.seat(3, "start", 3);
    return probe;
  };
  const probe = await seat({ secret: "not the secret of this cluster" });
  await probe.reaches(3, "waiting", /ws:\/\/127.0.0.1/);
  [1, 2].forEach((number) => nodes.start(number));
  await probe.reaches(3, "failed", /secret/);
  await (await seat({ cluster: "other" })).reaches(3, "failed", /names differ/);
});
