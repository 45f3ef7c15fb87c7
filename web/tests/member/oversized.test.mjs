// Input far above a limit is refused before it is copied. Each takes little memory, but a copy would take a gigabyte.

import assert from "node:assert/strict";
import { test } from "node:test";

import { TabPresence } from "../../pkg/browser/tab_presence.js";
import { connect } from "../../pkg/http.js";
import { join } from "../../pkg/paxoskv.js";

const TEXT = "€".repeat(500_000_000);
const MEGABYTE = new Uint8Array(1 << 20);
const REPEATED = Array(1000).fill(MEGABYTE);
const VALUES = [TEXT, new Float64Array(1 << 27), Array(2 ** 31), { nested: new Map([[1, REPEATED]]) }];

const isRefused = (call) => assert.rejects(async () => call(), { code: "TooLarge" }, String(call));

async function refusesAll(cluster) {
  for (const large of VALUES) {
    await isRefused(() => cluster.set("key", large));
    await isRefused(() => cluster.get(large));
    await isRefused(() => cluster.put("key", 1, { boundTo: large }));
  }
  await isRefused(() => cluster.election("e").campaign(TEXT));
  await isRefused(() => cluster.election(TEXT));
  await isRefused(() => cluster.lock(TEXT, assert.fail));
  await isRefused(() => cluster.lock("l", { by: TEXT }, assert.fail));
  await isRefused(() => cluster.keys(TEXT));
  await isRefused(() => cluster.get("key", { bucket: TEXT }));
  await isRefused(() => cluster.renewSession(TEXT));
}

test("a member refuses it, and goes on working", async (t) => {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  await refusesAll(cluster);
  await isRefused(() => cluster.update("key", () => TEXT));
  await isRefused(async () => cluster.send(await cluster.session, TEXT));
  assert.equal((await cluster.set("key", MEGABYTE.subarray(100))).won, true);
});

test("paxoskv/http refuses it without a request", async (t) => {
  const { mock } = t.mock.method(globalThis, "fetch", assert.fail);
  for (const typed of [true, false]) {
    const client = connect("http://127.0.0.1", { typed });
    // JSON makes a Map `{}`.
    if (typed) await refusesAll(client);
    else for (const large of VALUES.slice(0, -1)) await isRefused(() => client.get(large));
  }
  assert.equal(mock.callCount(), 0);
});

test("presence among tabs refuses it", async () => {
  const { handle } = new TabPresence({ scope: "demo", call: assert.fail });
  for (const large of VALUES) await isRefused(() => handle.set(large));
});
