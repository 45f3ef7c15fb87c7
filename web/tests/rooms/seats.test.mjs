// How the devices of a room get, keep and lose seats.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { LIMITS } from "../../pkg/webrtc/arrival.js";
import { fakeStorage } from "../hooks/fakes.mjs";
import { seated, seatsOf, until, world } from "./world.mjs";

const SUITE = { concurrency: true, timeout: 240_000 };
const PATIENT = { sessionGrace: 120_000 };
const NO_QUORUM = { code: "NoQuorum", message: /majority of the devices.*start again with createRoom/ };

const valueAt = async ({ room }, key) => (await room.get(key))?.value;
const seatAt = async ({ room }, seat) => (await room.status()).seats[seat - 1];
const lost = (device, seat) => until(async () => (await seatAt(device, seat))?.state === "lost");
const lock = ({ room }, name) =>
  new Promise((resolve, reject) => room.lock(name, (held) => (resolve(held), room.closed)).catch(reject));
const leave = (...devices) => Promise.all(devices.map(({ room }) => room.leave()));

describe("a new room", SUITE, () => {
  test("works with one and two devices, and keeps locks when it grows", async (t) => {
    const { open } = world(t, PATIENT);
    const a = await open();
    assert.equal(a.room.seat, 1);
    await a.room.put("k", 1);
    const b = await open();
    await until(async () => (await seatAt(a, 2))?.copied === 100);
    assert.equal(await valueAt(b, "k"), 1);
    await leave(b, a);
    await open(a);
    assert.equal((await a.room.put("alone", 1)).won, true);
    const held = await lock(await open(b), "l");
    const c = await open();
    await seated([a, b, c]);
    await leave(a);
    assert.equal(await valueAt(c, "alone"), 1);
    assert.equal(await c.room.lock("l", { ifAvailable: true }, Boolean), false);
    assert.equal(held.signal.aborted, false);
  });

  test("seats three of six simultaneous devices, which keep their seats when all reload", async (t) => {
    const { open, fill } = world(t);
    const devices = await fill(6);
    const puts = await Promise.all(devices.map(({ room }, at) => room.put("k", at)));
    assert.equal(puts.filter(({ won }) => won).length, 1);
    await leave(...devices);
    await seated(await Promise.all(devices.toReversed().map(open)));
    assert.deepEqual(devices.map(({ room }) => room.seat), [1, 2, 3, undefined, undefined, undefined]);
    assert.equal(await valueAt(devices[5], "k"), puts[0].value);
  });

  test("is never bootstrapped again by devices with empty stores", async (t) => {
    const { open } = world(t, { replaceAfter: 0 });
    const a = await open({ side: "apart" });
    await a.room.put("k", "first");
    const others = await Promise.all([open(), open(), open()]);
    await Promise.all(others.map(({ room }) => assert.rejects(room.put("k", "second", { timeout: 3_000 }), NO_QUORUM)));
    assert.equal(seatsOf(others), "");
    a.side = undefined;
    await seated([a, ...others]);
    for (const device of others) assert.equal(await valueAt(device, "k"), "first");
  });
});

describe("joining without a time limit", SUITE, () => {
  const limits = { ...LIMITS };
  before(() => Object.assign(LIMITS, { withoutQuorum: Infinity, withQuorum: Infinity }));
  after(() => Object.assign(LIMITS, limits));

  test("a fourth device does not wait for a seat, nor a seated one for a quorum", async (t) => {
    const { open, fill } = world(t);
    const [a, b, c] = await fill(3);
    assert.equal((await open()).room.seat, undefined);
    await leave(a, b, c);
    assert.equal((await open(c)).room.seat, 3);
  });

  test("in an empty room, a signal rejects the call and a timeout resolves it", async (t) => {
    const { open } = world(t);
    await leave(await open());
    const [{ room }] = await Promise.all([
      open({ options: { timeout: 20_000 } }),
      assert.rejects(open({ options: { signal: AbortSignal.timeout(1_000) } }), { name: "TimeoutError" }),
    ]);
    await assert.rejects(room.get("k", { timeout: 100 }), NO_QUORUM);
  });

  for (const [how, guests] of Object.entries({
    "one after the other": async (open) => [await open(), await open()],
    "at once": (open) => Promise.all([open(), open()]),
  })) {
    test(`the creator may die as soon as two guests have joined ${how}`, async (t) => {
      const { open } = world(t);
      const a = await open();
      await a.room.put("k", 1);
      const [b, c] = await guests(open);
      a.side = "apart";
      assert.equal((await c.room.put("later", 2, { timeout: 30_000 })).won, true);
      assert.deepEqual([await valueAt(b, "k"), await valueAt(b, "later")], [1, 2]);
    });
  }
});

describe("a room that loses a device", SUITE, () => {
  test("replaces its creator, which returns as an observer and later takes another seat", async (t) => {
    const [a, b, c, d] = await world(t, { replaceAfter: 500 }).fill(4);
    await a.room.put("k", 1);
    a.side = "apart";
    await seated([b, c, d]);
    await d.room.put("later", 2);
    a.side = undefined;
    await until(() => !a.room.seat);
    assert.equal(await valueAt(a, "later"), 2);
    await leave(b);
    await seated([a, c, d]);
    await leave(c);
    assert.deepEqual([a.room.seat, await valueAt(a, "k")], [2, 1]);
  });

  test("gives a seat to one of two observers that ask, and lets its old device observe", async (t) => {
    const { open, fill } = world(t, PATIENT);
    const [a, b, c, ...observers] = await fill(5);
    const locks = await Promise.all(observers.map((device, at) => lock(device, `l${at}`)));
    await assert.rejects(observers[0].room.replace(3), { code: "InvalidArgument", message: /is connected/ });
    await leave(c);
    for (const device of observers) await lost(device, 3);
    const outcomes = await Promise.allSettled(observers.map(({ room }) => room.replace(3)));
    const expected = observers.map(({ room }) => (room.seat === 3 ? undefined : "InvalidArgument"));
    assert.deepEqual(outcomes.map(({ reason }) => reason?.code), expected);
    await seated([a, b, ...observers]);
    assert.equal((await a.room.status()).epoch, 2);
    assert.ok(locks.every(({ signal }) => !signal.aborted));
    await open(c);
    await c.room.put("k", 1);
    await until(() => !c.room.seat);
    await leave(b, ...observers.filter(({ room }) => !room.seat));
    await lost(a, 2);
    await a.room.replace(2);
    await until(() => c.room.seat === 2);
  });

  test("does not count a device that lost its data, until a quorum admits it", async (t) => {
    const { open, fill } = world(t, { replaceAfter: 0 });
    const [a, b, c] = await fill(3);
    await leave(c);
    await a.room.put("k", 1);
    await leave(a, b);
    const [cleared] = await Promise.all([open(), open(c)]);
    await assert.rejects(cleared.room.put("k", 2, { timeout: 3_000 }), NO_QUORUM);
    await assert.rejects(cleared.room.replace(1), NO_QUORUM);
    await seated([cleared, await open(b), c]);
    assert.equal(await valueAt(cleared, "k"), 1);
  });
});

describe("a room that is interrupted", SUITE, () => {
  test("keeps the seat of a device that left before it learned of it", async (t) => {
    const { open } = world(t, { peerTimeout: 20_000 });
    const [a, b] = [await open(), await open()];
    await until(async () => (await seatAt(a, 2))?.copied === 100);
    b.side = "apart";
    await leave(b);
    const c = await open();
    await until(() => c.room.seat === 3);
    await leave(a);
    b.side = undefined;
    assert.equal((await (await open(b)).room.put("k", 1)).won, true);
    assert.equal(b.room.seat, 2);
  });

  test("finishes a replacement with the votes of the removed store, which reloads meanwhile", async (t) => {
    const { open } = world(t);
    const a = await open();
    const isReplaced = async () => (await a.room.status()).epoch === 2;
    // B accepts the new roster, but fails before it is sealed. A sealed quorum then needs C.
    const failsBeforeSeal = fakeStorage(({ write }) => ({
      write: async (...batch) => ((await isReplaced()) ? Promise.reject(new Error("crash")) : write(...batch)),
    }));
    let crashes = false;
    const failsAfterSeal = fakeStorage(({ write }) => ({
      write(entries, replace) {
        write(entries, replace);
        if (crashes && Buffer.concat(entries).includes("$roster")) throw new Error("crash");
      },
    }));
    const b = await open({ storage: failsBeforeSeal });
    const c = await open({ storage: failsAfterSeal });
    await seated([a, b, c]);
    const [{ seat }, d] = [c.room, await open()];
    await a.room.put("k", 1);
    await leave(c);
    await lost(d, seat);
    const replacing = d.room.replace(seat);
    await b.room.closed;
    crashes = true;
    assert.match((await open(c).then(({ room }) => room.closed, (error) => error)).message, /crash/);
    await assert.rejects(a.room.put("stuck", 1, { timeout: 1_000 }));
    crashes = false;
    await open(c);
    assert.equal((await d.room.put("later", 2, { timeout: 30_000 })).won, true);
    await replacing;
    await until(() => !c.room.seat);
    assert.deepEqual([await valueAt(d, "k"), await valueAt(c, "later")], [1, 2]);
  });

  test("closes on a device whose store fails, and continues on the others", async (t) => {
    const { open } = world(t);
    let isBroken = false;
    const storage = fakeStorage(({ write }) => ({
      write: (...batch) => (isBroken ? Promise.reject(new Error("disk failure")) : write(...batch)),
    }));
    const [a, b] = await seated([await open({ storage }), await open(), await open()]);
    isBroken = true;
    assert.equal((await b.room.put("k", 1)).won, true);
    assert.match((await a.room.closed).message, /storage failed.*disk failure/);
  });
});
