// Which data `recover()` uses, and what it reports about it.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { fakeStorage } from "../hooks/fakes.mjs";
import { until, world } from "./world.mjs";

const WILLING = { replaceAfter: 600_000, handOver: false };

const leave = (...devices) => Promise.all(devices.map(({ room }) => room.leave()));

async function recover(t, device) {
  const signalling = { send() {}, subscribe: () => () => {} };
  const room = await device.room.recover({ signalling, storage: fakeStorage() });
  t.after(() => room.leave());
  return room;
}

/** A new device whose `has` tells whether its store has written a text. */
function inspected() {
  const written = [];
  const storage = fakeStorage(({ write }) => ({
    write: (entries, replace) => (written.push(Buffer.concat(entries)), write(entries, replace)),
  }));
  return { storage, has: (text) => written.some((bytes) => bytes.includes(text)) };
}

/** A room of three seats, and a former standby that has missed some writes and will not stand by again. */
async function withOldCopy(t) {
  const { open, fill } = world(t, WILLING);
  const seats = await fill(3);
  const { room } = seats[0];
  await Promise.all([room.set("score", "first visit"), room.set("erased", "soon gone")]);
  const visitor = await open(inspected());
  await until(() => visitor.has("first visit") && visitor.has("soon gone"));
  await leave(visitor);
  await room.erase("erased");
  await room.set("score", "final score");
  visitor.options = { replaceAfter: false };
  return { open, seats, visitor };
}

async function assertCurrent(room) {
  assert.deepEqual([(await room.get("score")).value, await room.get("erased")], ["final score", undefined]);
  assert.deepEqual([room.recovered.merged, room.recovered.skipped], [1, 0]);
}

describe("recover() on a device with an old copy", { concurrency: true, timeout: 240_000 }, () => {
  test("takes the later writes from the last seat", async (t) => {
    const { open, seats, visitor } = await withOldCopy(t);
    await open(visitor);
    await leave(seats[1], seats[2]);
    await until(async () => (await visitor.room.get("score", { local: true })).value === "final score");
    await assertCurrent(await recover(t, visitor));
  });

  test("takes them from a standby if no seat is left", async (t) => {
    const { open, seats, visitor } = await withOldCopy(t);
    const standby = await open(inspected());
    await open(visitor);
    await until(() => standby.has("final score") && visitor.room.network.peers.length === 4);
    await leave(...seats);
    await assertCurrent(await recover(t, visitor));
  });
});

test("recover() reports the age of a stored copy, also another device's", { timeout: 240_000 }, async (t) => {
  const DAY = 86_400_000;
  const { open, fill } = world(t, WILLING);
  const [host, ...guests] = await fill(3);
  await leave(host, ...guests);
  const { now } = Date;
  Date.now = () => now() + 7 * DAY;
  t.after(() => (Date.now = now));
  const [newcomer] = await Promise.all([open(), open(host)]);
  await until(() => newcomer.room.network.peers.length === 1);
  for (const device of [newcomer, host]) assert.equal(Math.round((await recover(t, device)).recovered.age / DAY), 7);
});
