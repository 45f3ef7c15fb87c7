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

test("locks have their mode, limit and waiters on request", async (t) => {
  const cluster = await join("details", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  const list = async (options) => {
    const all = [];
    for await (const holder of cluster.locks(options)) all.push(holder);
    return all;
  };
  const details = async () => (await list({ details: true })).map(({ mode, limit, waiters }) => [mode, limit, waiters]);
  assert.deepEqual(await cluster.lock("alone", details), [["exclusive", 1, undefined]]);
  assert.deepEqual(await cluster.lock("store", { mode: "shared" }, details), [["shared", undefined, 0]]);
  let waiter;
  await cluster.lock("pool", { limit: 2 }, async () => {
    waiter = cluster.lock("pool", () => {});
    while ((await details())[0][2] === 0) await new Promise(setImmediate);
    assert.deepEqual(await details(), [["counting", 2, 1]]);
    assert.deepEqual(Object.keys((await list())[0]).sort(), ["generation", "key", "owner", "value"]);
  });
  await waiter;
});
