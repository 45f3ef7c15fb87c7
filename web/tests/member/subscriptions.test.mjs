// Several readers of one mailbox. `tests/e2e/npm/package/react.rs` covers lite.

import assert from "node:assert/strict";
import { test } from "node:test";

import { subscribe } from "../../pkg/messages.js";
import { join } from "../../pkg/paxoskv.js";

async function open(t) {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  return [cluster, await cluster.session];
}

const echo = (message) => message.answer(message.data);

test("only loops that compete get a warning", async (t) => {
  const [[cluster, own], warn] = [await open(t), t.mock.method(console, "warn", () => {}).mock];
  const held = await cluster.election("chair").campaign(1);
  held.messages().next();
  for (const dropped of [cluster.messages(), cluster.messages()]) {
    await Promise.all([dropped.next(), cluster.send(own, 0)]);
  }
  const stops = [subscribe(cluster, echo), subscribe(cluster, echo)];
  await cluster.call(own, 0);
  stops.forEach((stop) => stop());
  await Promise.all([cluster.messages().next(), cluster.send(own, 0)]);
  assert.equal(warn.callCount(), 0);

  const reads = [cluster.messages().next(), cluster.messages().next()];
  for (const data of [1, 2]) await cluster.send(own, data);
  assert.deepEqual((await Promise.all(reads)).map(({ value }) => value.data).sort(), [1, 2]);
  assert.equal(warn.callCount(), 1);
  assert.match(warn.calls[0].arguments[0], /two messages\(\) loops.*subscribe/);
});

test("every listener gets every message until it stops", async (t) => {
  const [[cluster, own], seen, over] = [await open(t), [], new AbortController()];
  const note = (name) => (message) => seen.push(name + message.data);
  await cluster.send(own, 0);
  const stop = subscribe(cluster, note("a"));
  subscribe(cluster, note("b"), { signal: over.signal });
  subscribe(cluster, note("never"), { signal: AbortSignal.abort() });
  subscribe(cluster, echo);
  await cluster.call(own, 1);
  stop();
  await cluster.call(own, 2);
  over.abort();
  await cluster.call(own, 3);
  assert.deepEqual(seen, ["a0", "b0", "a1", "b1", "b2"]);
});

test("messages wait while there is no listener", async (t) => {
  const [cluster, own] = await open(t);
  const once = () =>
    new Promise((resolve) => {
      const stop = subscribe(cluster, ({ data }) => (stop(), resolve(data)));
    });
  for (const data of [1, 2, 3]) await cluster.send(own, data);
  subscribe(cluster, assert.fail)();
  assert.deepEqual([await once(), await once(), await once()], [1, 2, 3]);
});

test("a leader's listeners answer calls", async (t) => {
  const election = (await open(t))[0].election("chair");
  const held = await election.campaign(1);
  subscribe(held, echo);
  subscribe(held, (message) => message.answer("too late"));
  assert.equal((await election.call("first")).value, "first");
});

test("wrong arguments are refused", async (t) => {
  const [cluster] = await open(t);
  const options = [1, { once: true }, { signal: 1 }, AbortSignal.abort()];
  for (const given of [[undefined, echo], [cluster], ...options.map((wrong) => [cluster, echo, wrong])]) {
    assert.throws(() => subscribe(...given), { code: "InvalidArgument" });
  }
});
