// How devices find the room that has replaced theirs.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { tabOf } from "../../pkg/member/cluster.js";
import { until, world } from "./world.mjs";

const SUITE = { concurrency: true, timeout: 240_000 };
const STAYING = { replaceAfter: 600_000, handOver: false };

const leave = (...devices) => Promise.all(devices.map(({ room }) => room.leave()));
const score = async ({ room }) => (await room.get("score")).value;
const successorOf = async ({ room }) => (await room.successors().next()).value.ticket;
/** On a busy machine, `join` may stop waiting for this. */
const getsCopy = ({ room }) => until(() => tabOf(room).spare.summary.hasCopy);

/** A room whose only seat has gone. Two guests have been there in turn, and their copies have the scores 1 and 2. */
async function stopped(t) {
  const { open, move } = world(t, STAYING);
  const [host, guests] = [await open(), []];
  for (const value of [1, 2]) {
    await host.room.set("score", value);
    guests.push(await open());
    await getsCopy(guests.at(-1));
    await leave(guests.at(-1));
    await until(async () => (await host.room.status()).seats.length === 1);
  }
  await leave(host);
  for (const { room } of await Promise.all(guests.map(open))) room.successors();
  return { open, move, host, guests };
}

function ordinaryRecoveries() {
  test("devices that recover at once get one room, even one without a copy", async (t) => {
    const { open, move, guests } = await stopped(t);
    const devices = [...guests, await open({ options: { vote: false } })];
    const before = devices.map(({ room }) => room);
    const rooms = await Promise.all(devices.map((device) => move(device, "recover")));
    assert.equal(new Set(rooms.map(({ ticket }) => ticket)).size, 1);
    assert.equal(rooms.filter(({ recovered }) => recovered.followed).length, 2);
    assert.deepEqual(await Promise.all(devices.map(score)), [2, 2, 2]);
    assert.deepEqual(...[rooms, before].map((all) => all.map(({ memberId }) => memberId)));
    assert.equal(rooms[2].hasStore, false);
    assert.equal(await before[0].follow(), rooms[0]);
  });

  test("a recovery takes the later copy of a device that only looks on", async (t) => {
    const { move, guests } = await stopped(t);
    const before = Math.floor(Date.now() / 1000) * 1000;
    const { ticket } = await move(guests[0], "recover");
    assert.equal(await score(guests[0]), 2);
    assert.equal(await successorOf(guests[1]), ticket);
    const { recoveredAt } = guests[1].room.successor;
    assert.ok(before <= recoveredAt && recoveredAt <= Date.now());
  });

  test("the first ticket leads through two recoveries, also from a room that works again", async (t) => {
    const { open, move, host, guests } = await stopped(t);
    const [first, second] = guests;
    await (await move(first, "recover")).set("score", 3);
    await successorOf(second);
    await move(second, "follow");
    await getsCopy(second);
    await leave(first);
    const { ticket } = await move(second, "recover");
    await leave(second);
    await open(host);
    await assert.rejects(host.room.follow(), { code: "InvalidArgument", message: /no successor/ });
    await open(Object.assign(second, { options: { ticket } }));
    assert.equal(await successorOf(host), ticket);
    assert.equal(await score(host), 2, "nothing moves by itself");
    await move(host, "follow");
    assert.equal(await score(host), 3);
  });
}

function disturbedRecoveries() {
  test("of two rooms that were recovered apart, the later follows the earlier", async (t) => {
    const { move, guests } = await stopped(t);
    const [early, late] = guests;
    late.side = "apart";
    await move(early, "recover");
    await move(late, "recover");
    assert.notEqual(late.room.ticket, early.room.ticket);
    late.side = undefined;
    assert.equal(await successorOf(late), early.room.ticket);
    await move(late, "follow");
    assert.deepEqual([early.room.successor, late.room.successor, await score(late)], [undefined, undefined, 1]);
  });

  test("a successor whose members have gone leaves the old room open to recover", async (t) => {
    const { move, guests } = await stopped(t);
    const [gone, left] = guests;
    await move(gone, "recover");
    await successorOf(left);
    await leave(gone);
    await assert.rejects(left.room.follow(), { code: "NoQuorum", message: /nobody in the new room/ });
    await move(left, "recover");
    assert.equal(await score(left), 2);
  });

  test("another device takes over from one that vanishes while it recovers", async (t) => {
    const { open, move, guests } = await stopped(t);
    const [vanishing, other] = guests;
    const newcomer = await open();
    const storage = () => {
      vanishing.side = "apart";
      throw new Error("power cut");
    };
    await assert.rejects(vanishing.room.recover({ storage, announce: true }), /power cut/);
    const { ticket } = await move(other, "recover");
    assert.equal(await successorOf(newcomer), ticket);
  });
}

describe("successors", SUITE, () => {
  ordinaryRecoveries();
  disturbedRecoveries();
});

test("a tab enters the lobby only once it looks for successors", async (t) => {
  const { open, subscribers } = world(t);
  const { room } = await open();
  assert.equal(subscribers.size, 2);
  room.successors();
  await until(() => subscribers.size === 3);
  await room.leave();
  await until(() => subscribers.size === 0);
});

test("presence lists the later of two members with one ID", async (t) => {
  const { open } = world(t, { sessionGrace: 120_000 });
  const [host, before] = [await open(), await open({ options: { memberId: "anna", vote: false } })];
  await before.room.presence.set("before");
  before.side = "gone";
  await (await open({ options: before.options })).room.presence.set("after");
  const listed = (await host.room.presence.list()).map(({ memberId, value }) => [memberId, value]);
  assert.deepEqual(listed, [["anna", "after"]]);
  for (const memberId of ["", 7, "x".repeat(129), "\ud800"]) {
    await assert.rejects(open({ options: { memberId } }), { code: "InvalidArgument", message: /memberId/ });
  }
});
