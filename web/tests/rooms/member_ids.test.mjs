// Devices that share a `memberId`.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { until, world } from "./world.mjs";

const listed = async (room) => (await room.presence.list()).map(({ value, isSelf }) => [value, isSelf]);

async function twins(t) {
  const { open } = world(t, { sessionGrace: 120_000 });
  const twin = async () => (await open({ options: { memberId: "anna", vote: false } })).room;
  return { host: (await open()).room, earlier: await twin(), later: await twin() };
}

describe("two devices with one memberId", { concurrency: true, timeout: 240_000 }, () => {
  test("both get broadcasts, also from each other", async (t) => {
    const rooms = Object.values(await twins(t));
    const inboxes = new Map(rooms.map((room) => [room, room.messages()]));
    await Promise.all(rooms.map((room) => room.presence.set(1)));
    for (const [at, sender] of rooms.entries()) {
      assert.equal(await sender.broadcast(at), 2);
      for (const room of rooms.filter((room) => room !== sender)) {
        assert.equal((await inboxes.get(room).next()).value.data, at);
      }
    }
  });

  test("all devices list the later", async (t) => {
    const { host, earlier, later } = await twins(t);
    await Promise.all([earlier.presence.set("earlier"), later.presence.set("later")]);
    assert.deepEqual(await listed(earlier), [["later", false]]);
    assert.deepEqual(await listed(later), [["later", true]]);
    assert.deepEqual(await listed(host), [["later", false]]);
    await later.leave();
    await until(async () => (await listed(host))[0][0] === "earlier");
  });

  test("one without a value does not hide the other", async (t) => {
    const { host, earlier, later } = await twins(t);
    await Promise.all([earlier.presence.set("earlier"), later.presence.set(undefined)]);
    assert.deepEqual(await listed(host), [["earlier", false]]);
  });
});
