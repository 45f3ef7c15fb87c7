// What Cloudflare documents, but workerd does not do by itself: lost alarms, single restarts, overload and placement.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { Probe, threeObjects } from "./probe.mjs";
import { eventually, killAll } from "./runtime.mjs";

afterEach(killAll);

const NO_ALARMS = { env: { NO_ALARMS: true } };

const put = (probe, key) => probe.seat(1, "call", "put", key, 1, { timeout: 30_000 });
const restart = (probe, seat) => assert.rejects(probe.seat(seat, "reset"));

test("a request after a restart sets an alarm that is lost or overdue, but not one that is late", async () => {
  const probe = await new Probe({ objects: true, clusterSize: 1 }, NO_ALARMS).start();
  await probe.seat(1, "start", 1, { bootstrap: true });
  for (const method of ["status", "linkToken"]) {
    await probe.seat(1, "loseAlarm");
    await restart(probe, 1);
    await probe.seat(1, method);
    assert.notEqual((await probe.seat(1, "inspect")).alarm, null);
  }
  for (const overdue of [30_000, 90_000]) {
    await restart(probe, 1);
    assert.equal(await probe.seat(1, "resetsAlarm", overdue), overdue > 60_000);
  }
});

test("objects that restart one by one return without an alarm or a request", async () => {
  const { probe } = await threeObjects(NO_ALARMS);
  for (const seat of [3, 2, 1]) {
    await restart(probe, seat);
    await put(probe, seat);
  }
});

test("one object wakes the others after all have restarted", async () => {
  const { probe } = await threeObjects(NO_ALARMS);
  await probe.kill();
  await probe.start();
  await put(probe, "k");
});

test("an overloaded object is not retried, while other failures are", async () => {
  const probe = await new Probe({ objects: true }).start();
  await probe.do("fault", "seat-1", { overloaded: true, retryable: true, message: "overloaded" });
  await probe.do("fault", "seat-2", { retryable: true });
  await probe.seat(3, "start", 3);
  const names = [];
  const calls = (object) => names.filter((name) => name === object).length;
  await eventually(async () => {
    names.push(...(await probe.do("stubs")).flat());
    assert(calls("seat-2") >= 4);
  });
  assert.equal(calls("seat-1"), 1);
});

test("seats and observers pass their location hints", async () => {
  // A link that timed out would cause further calls.
  const probe = await new Probe({ objects: true, locationHint: "weur", peerTimeout: 60_000 }).start();
  const hints = async () => Object.fromEntries(await probe.do("stubs"));
  for (const seat of [1, 2]) await probe.seat(seat, "start", seat, { bootstrap: true });
  await put(probe, "k");
  assert.deepEqual(await hints(), { "seat-1": "weur" });
  await probe.do("linkedSeats", { locationHint: ["weur", "enam"] });
  assert.deepEqual(await hints(), { "seat-1": "weur", "seat-2": "enam", "seat-3": null });
  for (const locationHint of [1, "", ["weur", 2]]) {
    await assert.rejects(probe.do("join", { objects: true, locationHint }), /locationHint: expected a region/);
  }
  await assert.rejects(probe.do("join", { ws: probe.url, locationHint: "weur" }), /needs `objects`/);
});
