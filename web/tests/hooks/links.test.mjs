// The option `links`, and how both hooks combine with other options.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";

import { connect } from "../../pkg/http.js";
import * as lite from "../../pkg/lite.js";
import { join } from "../../pkg/paxoskv.js";
import { fakeLinks, fakeStorage, unreliable } from "./fakes.mjs";

// Custom hooks need none of these.
for (const name of ["navigator", "indexedDB", "BroadcastChannel", "MessageChannel"]) delete globalThis[name];

async function member(t, options, entry = join) {
  const cluster = await entry("demo", options);
  t.after(() => cluster.leave());
  return cluster;
}

const seats = (t, count, options, entry) =>
  Promise.all([1, 2, 3].slice(0, count).map((seat) => member(t, { seat, storage: fakeStorage(), ...options }, entry)));

/** Joins a cluster of one. `attach` hands it a connection, and returns the link and the argument of its `close`. */
async function alone(t, options) {
  let node;
  const cluster = await member(t, { clusterSize: 1, seat: 1, memory: true, links: (n) => (node = n), ...options });
  const attach = (connection) => {
    let link;
    const closed = new Promise((close) => (link = node.connect({ dialed: true, send() {}, close, ...connection })));
    return { link, closed };
  };
  return { cluster, node, attach };
}

for (const entry of ["", "ws/", "libp2p/"]) {
  test(`seats and an observer of ${entry}paxoskv.js agree, and keep their keys across a restart`, async (t) => {
    const [{ join }, links, storage] = [await import(`../../pkg/${entry}paxoskv.js`), fakeLinks(), fakeStorage()];
    const all = [...(await seats(t, 3, { links, storage }, join)), await member(t, { links }, join)];
    assert.deepEqual(all.map(({ seat }) => seat), [1, 2, 3, undefined]);
    const puts = await Promise.all(all.map((cluster, index) => cluster.put("k", index)));
    assert.equal(puts.filter(({ won }) => won).length, 1);
    assert.equal(await all[3].lock("l", () => "held"), "held");
    await Promise.all(all.map((cluster) => cluster.leave()));
    const [again] = await seats(t, 3, { links, storage }, join);
    assert.equal((await again.get("k")).value, puts[0].value);
  });
}

for (const [name, change] of Object.entries({
  "loses, repeats and reorders frames": unreliable,
  "overwrites a frame after delivering it": ({ send }) => ({ send: (frame) => (send(frame), frame.fill(0)) }),
  "transfers its buffers": ({ send }) => ({
    send: ({ buffer }) => send(structuredClone(buffer, { transfer: [buffer] })),
  }),
})) {
  test(`seats agree over a transport that ${name}`, async (t) => {
    const all = await seats(t, 3, { links: fakeLinks(change) });
    await Promise.all(all.map((cluster) => cluster.update("n", (n = 0) => n + 1, { timeout: 60_000 })));
    assert.equal((await all[0].get("n")).value, 3);
  });
}

test("only a link that says so is attested", async (t) => {
  const { attach } = await alone(t, { peerTimeout: 50, heartbeat: 10 });
  assert.deepEqual(await attach().closed, { reason: "received nothing for 50 ms", retryAfter: 100 });
  assert.equal((await attach({ attested: true }).closed).reason, "received nothing for 350 ms");
});

test("a faulty connection is closed with the reason, and the node continues", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const { cluster, node, attach } = await alone(t, { peerTimeout: 600_000 });
  for (const send of [() => assert.fail("broken"), () => Promise.reject("broken")]) {
    assert.deepEqual(await attach({ send }).closed, { reason: "send failed: broken", retryAfter: 100 });
  }
  const detached = new Uint8Array(1);
  structuredClone(detached, { transfer: [detached.buffer] });
  for (const frame of [undefined, "text", 7, [1], new Blob([]), detached, detached.buffer, Buffer.of(255)]) {
    const { link, closed } = attach();
    link.receive(frame);
    assert.match((await closed).reason, Buffer.isBuffer(frame) ? /^sent / : /receive expects a Uint8Array/);
  }
  for (const wrong of [undefined, { send() {}, close() {} }, { dialed: true, attested: 1, send() {}, close() {} }]) {
    assert.throws(() => node.connect(wrong), { code: "InvalidArgument" });
  }
  attach({ close: () => assert.fail("broken") }).link.close();
  assert.equal((await cluster.put("k", 1)).won, true);
  assert.equal(warn.mock.callCount(), 1);
});

test("a connection may call back synchronously, and is closed once", async (t) => {
  const { cluster, attach } = await alone(t);
  const close = t.mock.fn(() => link.close());
  let link;
  const inner = new Promise((resolve) => {
    ({ link } = attach({ close, send: (frame) => (link.receive(frame), link.close(), resolve(cluster.put("k", 1))) }));
  });
  assert.equal((await inner).won, true);
  await cluster.leave();
  assert.equal(close.mock.callCount(), 1);
});

test("a connection is not called on the WebAssembly's stack", async (t) => {
  const { attach } = await alone(t);
  const stack = await new Promise((resolve) => attach({ send: () => resolve(new Error().stack) }));
  assert.doesNotMatch(stack, /wasm-function|glue\.js/);
});

test("leaving closes present and later connections without a retry", async (t) => {
  const { cluster, node, attach } = await alone(t, { peerTimeout: 600_000 });
  const before = attach();
  await cluster.leave();
  assert.equal(node.signal.aborted, true);
  for (const { closed } of [before, attach()]) assert.equal((await closed).retryAfter, undefined);
});

test("a hook that fails or hangs ends the join, and is stopped", async (t) => {
  const cause = new Error("no network");
  const [refused, abort] = [{ code: "Refused", message: /no network/, cause }, new AbortController()];
  const { cluster, node } = await alone(t);
  for (const [hook, error] of [
    [() => assert.fail(cause), refused],
    [() => Promise.reject(cause), refused],
    [({ fail }) => fail(cause), refused],
    [() => new Promise(() => abort.abort(cause)), cause],
  ]) {
    let stopped;
    const links = (node) => ((stopped = new Promise((resolve) => (node.signal.onabort = resolve))), hook(node));
    await assert.rejects(join("demo", { links, signal: abort.signal }), error);
    await stopped;
  }
  const waiting = cluster.get("k", { wait: true });
  node.fail(cause);
  await assert.rejects(waiting, refused);
});

test('links work with `data`, `memory` and seat "free"', async (t) => {
  const [links, data] = [fakeLinks(), fs.mkdtempSync(`${tmpdir()}/paxoskv-`)];
  const [first] = [await member(t, { links, seat: 1, data }), await member(t, { links, seat: 2, memory: true })];
  t.after(() => fs.rmSync(data, { recursive: true }));
  await first.put("k", 1);
  const free = await member(t, { links, seat: "free", memory: true });
  assert.deepEqual([free.seat, (await free.get("k")).value], [3, 1]);
});

test("a spare with both hooks takes a new seat", async (t) => {
  const links = fakeLinks();
  const [first] = await seats(t, 3, { links });
  await first.put("k", 1);
  const spare = await member(t, { links, storage: fakeStorage(), seat: 4, spare: true });
  for await (const { seats } of first.statuses()) if (seats[3]?.state === "waiting") break;
  await first.resize(4);
  for await (const { seats } of spare.statuses()) if (seats[3]?.state === "self") break;
  assert.deepEqual([spare.seat, (await spare.get("k")).value], [4, 1]);
});

test("options that cannot work together are refused before a hook is called", async () => {
  const [storage, links] = [assert.fail, assert.fail];
  for (const [options, message] of [
    [{ storage: {} }, /options.storage: expected a function/],
    [{ links: [] }, /options.links: expected a function/],
    [{ storage, memory: true }, /options.storage: cannot be used with/],
    [{ storage, data: "x" }, /options.storage: cannot be used with/],
    [{ storage, transport: "tabs", seat: 1 }, /options.storage: cannot be used with/],
    [{ storage }, /options.storage: needs `links` or `ws`/],
    ...[undefined, [1, 2], "free"].map((seat) => [{ storage, links, seat }, /needs exactly one `seat`/]),
    [{ seat: 1, data: "x" }, /options.data: needs the addresses .* clusterSize: 1 and transport: \[\]$/],
    [{ seat: 1, data: "x", transport: "tabs" }, /options.data: cannot be used with the tabs/],
    [{ seat: 1, data: "x", links, memory: true }, /options.data: cannot be used with `memory`$/],
    [{ data: "x", links }, /options.data: needs exactly one `seat`/],
    [{ seat: 1, spare: true }, /options.spare: needs the addresses/],
    [{ seat: 1, spare: true, links, memory: true }, /options.spare: cannot be used with `memory`$/],
    [{ spare: true, links }, /options.spare: needs exactly one `seat`/],
    [{ links, transport: "tabs" }, /options.links: cannot be used with the tabs/],
    [{ links, secret: "0123456789abcdef" }, /options.secret: does not protect/],
    [{ links, seat: 1 }, /set `storage`, `data` or `memory`/],
  ]) {
    await assert.rejects(join("demo", options), { code: "InvalidArgument", message });
  }
});

test("entries that run no node refuse both hooks", async () => {
  for (const name of ["storage", "links"]) {
    const [options, error] = [{ [name]() {} }, { code: "InvalidArgument", message: new RegExp(`options.${name}`) }];
    await assert.rejects(lite.join("demo", options), error);
    await assert.rejects(join({ ticket: "pass1.x", http: "http://127.0.0.1", ...options }), error);
    assert.throws(() => connect("http://127.0.0.1", options), error);
  }
});
