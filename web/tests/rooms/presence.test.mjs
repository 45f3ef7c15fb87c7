// Presence and broadcasts.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { until, world } from "./world.mjs";

const PATIENT = { sessionGrace: 120_000 };

const values = (members) => members.map(({ value }) => value).sort().join();
const listed = async ({ room }) => values(await room.presence.list());

/** Collects the items of a stream. */
function follow(stream) {
  const items = [];
  const read = async () => {
    for await (const item of stream) items.push(item);
  };
  return { items, ended: read() };
}

describe("presence", { concurrency: true, timeout: 240_000 }, () => {
  test("follows values and departures", async (t) => {
    const [a, b, c, d] = await world(t, PATIENT).fill(4);
    assert.deepEqual(await d.room.presence.list(), []);
    await Promise.all([a, b, d].map(({ room }, at) => room.presence.set("abd"[at])));
    const { items, ended } = follow(c.room.presence.watch());
    await until(() => items.length);
    assert.equal(values(items[0]), "a,b,d");
    const own = (await d.room.presence.list()).filter(({ isSelf }) => isSelf);
    assert.deepEqual(own, [{ id: (await d.room.session).id, memberId: d.room.memberId, value: "d", isSelf: true }]);
    await Promise.all(Array.from({ length: 1000 }, (_, count) => a.room.presence.set(count)));
    await b.room.presence.set(undefined);
    assert.equal(await listed(d), "999,d");
    await d.room.leave();
    await until(() => values(items.at(-1)) === "999");
    await Promise.all([c.room.leave(), ended]);
    for (const call of [() => c.room.presence.set(1), () => c.room.presence.list(), () => c.room.broadcast(1)]) {
      await assert.rejects(call, { code: "Closed" });
    }
  });

  test("returns after a device was cut off, and so do its messages", async (t) => {
    const { open } = world(t, { sessionGrace: 2000, peerTimeout: 2000 });
    const [a, b] = [await open(), await open()];
    const [inbox, lists] = [follow(b.room.messages()), follow(b.room.presence.watch({ onQuorum() {} }))];
    await b.room.presence.set("b");
    b.side = "asleep";
    assert.equal(await a.room.broadcast("missed"), 0);
    await until(async () => (await listed(a)) === "");
    await a.room.presence.set("a");
    await assert.rejects(b.room.presence.list({ timeout: 50 }), { name: "PaxosError" });
    b.side = undefined;
    await until(async () => (await listed(a)) === "a,b" && values(lists.items.at(-1) ?? []) === "a,b");
    await until(async () => (await a.room.broadcast("hello")) && inbox.items.at(-1)?.data === "hello");
    await Promise.all([b.room.leave(), inbox.ended, lists.ended]);
  });

  test("broadcasts reach every other listener once", async (t) => {
    const rooms = (await world(t, PATIENT).fill(5)).map(({ room }) => room);
    const [inboxes, sender] = [rooms.map((room) => follow(room.messages()).items), rooms[4]];
    await until(async () => (await sender.broadcast(null)) === 4);
    assert.deepEqual(await sender.presence.list(), []);
    const sent = Array.from({ length: 100 }, (_, at) => at + 100);
    assert.deepEqual(new Set(await Promise.all(sent.map((value) => sender.broadcast(value)))), new Set([4]));
    const received = () => inboxes.map((inbox) => inbox.flatMap(({ data }) => data ?? []).sort());
    await until(() => received().flat().length >= 400);
    assert.deepEqual(received(), [sent, sent, sent, sent, []]);
    assert.equal(inboxes[0][0].from, (await sender.session).id);
  });

  test("keeps the last good value after bad input", async (t) => {
    const { open } = world(t, { ...PATIENT, maxValue: 1000 });
    const [a, b] = [await open(), await open()];
    await a.room.presence.set("good");
    for (const key of ["junk", 7, "ab.1.1"]) await a.room.put(key, 1, { bucket: "paxoskv.presence" });
    for (const call of [(...given) => a.room.presence.set(...given), (...given) => b.room.broadcast(...given)]) {
      await assert.rejects(call("x".repeat(2000)), { code: "TooLarge" });
      await assert.rejects(call(Symbol()), { code: "InvalidArgument" });
      await assert.rejects(call(1, { bucket: "b" }), { code: "InvalidArgument" });
      await assert.rejects(call(1, { signal: AbortSignal.abort() }), { name: "AbortError" });
    }
    await (await a.room.session).close();
    await until(async () => (await listed(b)) === "good");
  });
});

test("broadcasts skip a listener that has closed its session, until it listens again", async (t) => {
  const { open } = world(t, PATIENT);
  const [{ room: a }, { room: b }] = [await open(), await open()];
  for (let round = 0; round < 2; round++) {
    const { ended } = follow(b.messages());
    await until(() => a.broadcast(null));
    await Promise.all([(await b.session).close(), ended]);
    // A registration would take fewer rounds than these.
    for (let write = 0; write < 20; write++) await b.set("k", write);
    assert.equal(await a.broadcast(null), 0);
  }
});
