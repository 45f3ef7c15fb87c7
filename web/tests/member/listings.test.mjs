// A listing without a quorum is marked as stale.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

async function read(listing) {
  const keys = [];
  for await (const { key } of listing) keys.push(key);
  return [keys, listing.stale];
}

test("listings are stale and warn once the quorum is lost", async (t) => {
  const options = { transport: [], memory: true, links: fakeLinks(), sessionGrace: 600_000 };
  const [one, two] = await Promise.all([1, 2].map((seat) => join("listings", { ...options, seat })));
  t.after(() => Promise.all([one.leave(), two.leave()]));
  const { mock } = t.mock.method(console, "warn", () => {});
  await Promise.all([two.put("k", 1), one.session]);
  assert.deepEqual(await read(one.keys()), [["k"], false]);
  assert.deepEqual(await one.query({ consistent: true }), { held: [], pending: [] });

  await two.leave();
  assert.deepEqual(await read(one.keys("", { local: true })), [["k"], false]);
  assert.deepEqual(await read(one.keys()), [["k"], true]);
  assert.deepEqual(await read(one.locks({ timeout: 600_000 })), [[], true]);
  assert.equal((await one.query()).stale, true);
  assert.equal(mock.calls.filter((call) => /may be stale/.test(call.arguments[0])).length, 1);
  await assert.rejects(read(one.keys("", { consistent: true, timeout: 100 })), { code: "NoQuorum" });
});
