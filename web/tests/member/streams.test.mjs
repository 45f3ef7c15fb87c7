// When the streams of a member end.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

async function open(t) {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  return cluster;
}

async function drain(items) {
  while (!(await items.next()).done);
}

test("messages end when the application itself ends their session", async (t) => {
  const cluster = await open(t);
  for (let turns = 0; turns < 60; turns++) {
    const [own, inbox] = [await cluster.session, cluster.messages()];
    const first = inbox.next();
    await cluster.send(own, turns);
    assert.equal((await first).value?.data, turns);
    const next = inbox.next();
    for (let turn = 0; turn < turns / 2; turn++) await undefined;
    await (turns % 2 ? own.close() : cluster.endSession(own));
    await own.ended;
    assert.equal((await next).done, true);
  }
});

test("leave ends open streams, but fails listings and later watches", async (t) => {
  const cluster = await open(t);
  const streams = () => [
    cluster.watch("k"),
    cluster.watchPrefix(""),
    cluster.watchPrefix("", { onReset() {} }),
    cluster.election("e").observe(),
    cluster.messages(),
    cluster.statuses(),
  ];
  const waiting = streams().map(drain);
  await cluster.put("k", 1);
  const [starting, unread, listing] = [streams().map(drain), streams(), cluster.keys()];
  await Promise.all([cluster.leave(), ...waiting, ...starting]);
  await Promise.all(unread.map(drain));
  for (const items of [listing, cluster.watch("k")]) await assert.rejects(drain(items), { code: "Closed" });
});

test("messages outlast a session that the application failed to end", async (t) => {
  const options = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000, links: fakeLinks() };
  const [cluster, other] = [await join("two", { ...options, seat: 1 }), await join("two", { ...options, seat: [] })];
  t.after(() => other.leave().then(() => cluster.leave()));
  const [own, next] = [await cluster.session, cluster.messages().next()];
  await assert.rejects(cluster.endSession(own, { signal: AbortSignal.abort() }), { name: "AbortError" });
  await Promise.all([other.endSession(own.id), own.ended]);
  await cluster.send(await cluster.session, "hello");
  assert.equal((await next).value?.data, "hello");
});

test("with throwOnLeave, the code after a watch loop does not run", async () => {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, throwOnLeave: true });
  const watches = [cluster.watch("k"), cluster.watchPrefix(""), cluster.election("e").observe()];
  const failed = watches.map((items) => assert.rejects(drain(items), { code: "Closed" }));
  await cluster.put("k", 1);
  await Promise.all([cluster.leave(), ...failed]);
});

test("throwOnLeave applies to a client with a pass", async (t) => {
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  t.after(() => silent.close().closeAllConnections());
  const http = `http://127.0.0.1:${silent.address().port}`;
  const client = await join({ ticket: "pass1.x", http, throwOnLeave: true });
  const [waiting, unread] = [drain(client.watch("k")), client.watchPrefix("")];
  await Promise.all([client.leave(), assert.rejects(waiting, { code: "Closed" })]);
  await assert.rejects(drain(unread), { code: "Closed" });
});

test("with endWithSession, a member can register again when its messages end", async (t) => {
  const options = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000, links: fakeLinks() };
  const [cluster, other] = [await join("two", { ...options, seat: 1 }), await join("two", { ...options, seat: [] })];
  t.after(() => other.leave().then(() => cluster.leave()));
  for (let round = 0; round < 2; round++) {
    const session = await cluster.session;
    assert.equal((await cluster.put("here", round, { session })).won, true);
    const inbox = cluster.messages({ endWithSession: true });
    await Promise.all([inbox.next(), other.send(session.id, "hello")]);
    await Promise.all([drain(inbox), other.endSession(session.id)]);
  }
});
