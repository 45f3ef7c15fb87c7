// Rooms that follow their members. `tests/sim/src/sim/rooms` has the races.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { clock } from "../../pkg/lib/clock.js";
import { fakeStorage } from "../hooks/fakes.mjs";
import { seated, until, world } from "./world.mjs";

const SUITE = { concurrency: true, timeout: 240_000 };

/** Only a hand-over can move a seat within a test. */
const WILLING = { replaceAfter: 600_000 };

const count = async ({ room }) => (await room.update("count", (value = 0) => value + 1, { timeout: 60_000 })).value;
const ownBus = () => ({ signalling: { send() {}, subscribe: () => () => {} } });

describe("leave()", SUITE, () => {
  test("hands the seat to the device that came first", async (t) => {
    const { open, fill } = world(t, WILLING);
    const [a, b, c] = await fill(3);
    const [d, e] = [await open(), await open()];
    assert.equal((await a.room.status()).seats.length, 3);
    await count(a);
    const leaving = a.room.leave();
    await assert.rejects(count(a), { code: "Closed" });
    await leaving;
    await b.room.leave();
    await seated([c, d, e]);
    assert.deepEqual([d.room.seat, e.room.seat, await count(e)], [1, 2, 2]);
    assert.equal((await open(a)).room.seat, undefined);
  });

  test("keeps the seat with handOver: false, so its holders can return without the guests", async (t) => {
    const { open, fill } = world(t, { ...WILLING, handOver: false });
    const [holders, guests] = [await fill(3), [await open(), await open()]];
    await count(guests[0]);
    for (const { room } of [...holders, ...guests]) await room.leave();
    await Promise.all(holders.map(open));
    assert.equal(await count(holders[0]), 2);
    await assert.rejects(world(t, { shrink: true, handOver: false }).open(), { message: /needs hand-overs/ });
  });

  test("of visitors without a vote changes nothing", async (t) => {
    const { open } = world(t, WILLING);
    const host = await open();
    const visit = (storage) => open({ options: { vote: false, storage } });
    const visitors = [await visit(undefined), await visit(assert.fail)];
    for (const visitor of visitors) await count(visitor);
    assert.equal((await host.room.status()).seats.length, 1);
    for (const { room } of visitors) await room.leave();
    assert.equal(await count(host), 3);
  });
});

describe("a room that shrinks", SUITE, () => {
  test("stays with the host when two visitors leave at once", async (t) => {
    const [host, ...visitors] = await world(t, { ...WILLING, shrink: true }).fill(3);
    await count(visitors[0]);
    await Promise.all(visitors.map(({ room }) => room.leave()));
    assert.equal(await count(host), 2);
  });

  test("passes from the creator to the last guest, keeps its lock, and grows again", async (t) => {
    const { open, fill } = world(t, { ...WILLING, shrink: true, sessionGrace: 120_000 });
    const [a, b, c] = await fill(3);
    await c.room.lock("l", async ({ signal }) => {
      for (const device of [a, b]) await count(device).then(() => device.room.leave());
      assert.deepEqual([await count(c), signal.aborted], [3, false]);
    });
    await seated([c, await open(a), await open(b)]);
    assert.equal(await count(a), 4);
  });
});

describe("recover()", SUITE, () => {
  test("copies from the last seat on a device that is no standby", async (t) => {
    const { open, fill } = world(t);
    const [[a, b, c], d] = [await fill(3), await open()];
    await a.room.leave();
    await count(c);
    await until(() => c.room.get("count", { local: true }));
    await b.room.leave();
    const room = await d.room.recover({ ...ownBus(), storage: fakeStorage() });
    t.after(() => room.leave());
    assert.equal(await count({ room }), 2);
  });

  test("works on a device whose store was emptied when the room shrank", async (t) => {
    const { open } = world(t, { ...WILLING, shrink: true });
    const [host, visitor] = [await open(), await open()];
    const storage = fakeStorage(({ write }) => ({
      write(entries, replace) {
        if (replace && guest.room) host.side = "apart";
        return write(entries, replace);
      },
    }));
    const guest = { storage };
    await count(host);
    await seated([host, visitor, await open(guest)]);
    await visitor.room.leave();
    await until(() => host.side);
    const room = await guest.room.recover(ownBus());
    t.after(() => room.leave());
    assert.equal(await count({ room }), 2);
  });

  test("starts a new room from a guest's copy, also after a reload", async (t) => {
    const { open } = world(t, { maxValue: 100 });
    const host = await open();
    await count(host);
    await host.room.createBucket("b");
    await host.room.put("k", 1, { bucket: "b" });
    await host.room.put("attached", 1, { session: await host.room.openSession({ ttl: 6_000 }) });
    await host.room.set("beat", 1, { ttl: 600_000 });
    const guest = await open();
    const token = await guest.room.lock("l", ({ fencingToken }) => fencingToken);
    await assert.rejects(guest.room.recover(ownBus()), { code: "InvalidArgument", message: /has a quorum/ });
    await host.room.leave();
    await guest.room.leave();
    const [{ room: old }, late] = await Promise.all([open(guest), open()]);
    await assert.rejects(late.room.recover(ownBus()), { code: "Refused", message: /no complete copy/ });
    await assert.rejects(old.recover(), { message: /bus of its own/ });
    const sameStore = (context) => guest.storage({ ...context, cluster: old.name });
    await assert.rejects(old.recover({ ...ownBus(), storage: sameStore }), { message: /needs an empty store/ });

    const room = await old.recover({ ...ownBus(), storage: fakeStorage() });
    t.after(() => room.leave());
    assert.notEqual(room.ticket, old.ticket);
    assert.equal((await old.closed).code, "Closed");
    assert.deepEqual([await count({ room }), (await room.get("k", { bucket: "b" })).value], [2, 1]);
    assert.equal((await room.update("beat", (old) => old + 1, { ttl: 600_000 })).value, 2);
    // It stays taken for another TTL.
    await until(async () => (await room.get("attached")) === undefined);
    assert.ok((await room.lock("l", ({ fencingToken }) => fencingToken)) > token + 2 ** 50);
    await assert.rejects(room.put("large", "x".repeat(200)), { code: "TooLarge" });
  });
});

test("recover() does not fork a room that is briefly out of reach", SUITE, async (t) => {
  const { open } = world(t);
  const [host, guest] = [await open(), await open()];
  await count(host);
  await host.room.leave();
  for await (const { quorum } of guest.room.statuses()) if (!quorum) break;
  // On a busy machine, the host may need more than the 3 s that it has to return.
  const sleep = clock.sleep.bind(clock);
  t.mock.method(clock, "sleep", (time, signal) => sleep(time === 3_000 ? 60_000 : time, signal));
  const forked = guest.room.recover({ ...ownBus(), storage: fakeStorage() }).then((room) => room.leave());
  const refused = assert.rejects(forked, { code: "InvalidArgument", message: /has a quorum/ });
  await Promise.all([refused, sleep(200).then(() => open(host))]);
  assert.equal(await count(guest), 2);
});
