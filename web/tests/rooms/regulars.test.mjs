// The regulars of a room close their tabs before its guests, and return alone.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { seated, world } from "./world.mjs";

async function nextDay(t, { replaceAfter }) {
  // Without a hand-over, `leave` is like closing the tab.
  const { open, fill, move } = world(t, { handOver: false, replaceAfter });
  const [regulars, guests] = [await fill(3), [await open(), await open()]];
  await regulars[0].room.put("k", 1);
  for (const present = [...regulars, ...guests]; present.length > 0; ) {
    await present.shift().room.leave();
    if (replaceAfter !== false && present.length >= 3) await seated(present);
  }
  await Promise.all(regulars.map(open));
  return { open, move, regular: regulars[2], guests };
}

const isWritable = async ({ room }) => (await room.put("next", 1, { timeout: 60_000 })).won;

describe("regulars who left first", { concurrency: true, timeout: 240_000 }, () => {
  test("get an error that names the ways out", async (t) => {
    const { regular } = await nextDay(t, {});
    const message = /last to leave.*recover\(\{ announce: true \}\).*createRoom.*handOver: false.*replaceAfter/;
    await assert.rejects(regular.room.put("next", 1, { timeout: 3000 }), { code: "NoQuorum", message });
  });

  test("continue when the last guest returns", async (t) => {
    const { open, regular, guests } = await nextDay(t, {});
    await open(guests[1]);
    assert(await isWritable(regular));
  });

  test("can recover their data", async (t) => {
    const { move, regular } = await nextDay(t, {});
    assert.equal((await (await move(regular, "recover")).get("k")).value, 1);
  });

  test("keep their seats with replaceAfter: false", async (t) => {
    assert(await isWritable((await nextDay(t, { replaceAfter: false })).regular));
  });
});
