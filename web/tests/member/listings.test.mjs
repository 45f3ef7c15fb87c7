// Listings of keys and locks.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

async function read(listing) {
  const keys = [];
  for await (const { key } of listing) keys.push(key);
  return keys;
}

test("without a quorum, only a local listing succeeds", async (t) => {
  const options = { transport: [], memory: true, links: fakeLinks(), sessionGrace: 600_000 };
  const [one, two] = await Promise.all([1, 2].map((seat) => join("listings", { ...options, seat })));
  t.after(() => Promise.all([one.leave(), two.leave()]));
  await Promise.all([two.put("k", 1), one.session]);
  assert.deepEqual(await read(one.keys()), ["k"]);
  assert.deepEqual(await one.query({ consistent: true }), { held: [], pending: [] });

  await two.leave();
  assert.deepEqual(await read(one.keys("", { local: true })), ["k"]);
  const brief = { timeout: 100 };
  const listings = [read(one.keys("", brief)), read(one.locks(brief)), one.query(brief)];
  await Promise.all(listings.map((listing) => assert.rejects(listing, { code: "NoQuorum" })));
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
