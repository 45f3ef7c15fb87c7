// Many concurrent calls do not make Node warn of a leak, and leave no listener on their signal.

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";

import { WebSocket } from "ws";

import { connect } from "../../pkg/http.js";
import { subscribe } from "../../pkg/messages.js";
import { join } from "../../pkg/node.js";
import { join as joinNodes } from "../../pkg/ws/paxoskv.js";
import { startNative } from "./native.mjs";
import { settings, until } from "./support.mjs";

globalThis.WebSocket ??= WebSocket;

const COUNT = 20;
const many = (call) => Promise.all(Array.from({ length: COUNT }, (_, index) => call(index)));

/** Returns a function that resolves once it has been called `COUNT` times. */
function meeting() {
  const waiting = [];
  return () => new Promise((go) => waiting.push(go) === COUNT && waiting.forEach((each) => each()));
}

async function readOne(iterable) {
  for await (const item of iterable) return item;
}

/** Each gets a cluster and `{ signal }`. */
const EVERYWHERE = {
  keys: (c, o) => many((i) => c.set(`k${i}`, i, o).then(() => c.get(`k${i}`, o)).then(() => c.erase(`k${i}`, o))),
  updates: (c, o) => many(() => c.update("count", (count = 0) => count + 1, o)),
  listings: (c, o) => many(() => Promise.all([readOne(c.keys("", o)), c.status(o)])),
  waits: (c, o) => Promise.all([many(() => c.get("late", { ...o, wait: true })), c.put("late", 1)]),
  watches: (c, o) => many(() => Promise.all([readOne(c.watch("late", o)), readOne(c.watchPrefix("la", o))])),
  quorum: (c, o) => many(() => readOne(c.watch("late", { ...o, onQuorum() {} }))),
  locks: (c, o, meet) => many((i) => c.lock(`own${i}`, o, meet)),
  ttl: (c, o, meet) => many((i) => c.lock(`ttl${i}`, { ...o, ttl: 60_000 }, meet)),
  queue: (c, o) => many(() => c.lock("one", o, () => {})),
  elections: (c, o, meet) =>
    many((i) => c.election(`e${i}`).campaign(i, o).then((held) => meet().then(() => held.release()))),
  sessions: (c, o, meet) => many(() => c.openSession({ ...o, ttl: 60_000 }).then((s) => meet().then(() => s.close()))),
  async session(c, o, meet) {
    const session = await c.openSession({ ttl: 60_000 });
    await many((i) => c.lock(`in${i}`, { ...o, session }, meet));
    await session.close();
  },
};

const MEMBERS = {
  ...EVERYWHERE,
  ready: (c, o) => many(() => c.ready?.(o)),
  streams: (c, o) => many(() => Promise.all([readOne(c.statuses(o)), readOne(c.election("e0").observe(o))])),
  barrier: (c, o) => many(() => c.barrier("all", COUNT, o)),
  subscriptions: async (c, o) => (await many(() => subscribe(c, () => {}, o))).forEach((stop) => stop()),
  async serve(c, o, meet) {
    const stop = new AbortController();
    const serve = (name, handler) => c.election(name).serve(handler, { concurrent: true, signal: stop.signal });
    const serving = Promise.allSettled([serve("main", meet), many((i) => serve(`other${i}`, () => i))]);
    await many((i) => Promise.all(["main", `other${i}`].map((name) => c.election(name).call("ping", o))));
    stop.abort();
    await serving;
  },
};

async function nativeAddress(t) {
  const options = { ...(await settings(1)), secret: undefined };
  startNative(t, options);
  await until(t, () => fetch(`http://${options.peers[0]}/readyz`).then(({ ok }) => ok, () => false));
  return options.peers[0];
}

for (const [entry, uses, open] of [
  ["node", MEMBERS, () => join("jobs", { peers: "localhost:0", memory: true })],
  ["ws", MEMBERS, async (t) => joinNodes("jobs", { ws: [await nativeAddress(t)] })],
  ["http", EVERYWHERE, async (t) => connect(`http://${await nativeAddress(t)}`)],
]) {
  test(`concurrent calls of paxoskv/${entry} cause no warning`, { timeout: 120_000 }, async (t) => {
    const cluster = await open(t);
    t.after(() => cluster.leave());
    const { mock } = t.mock.method(process, "emitWarning", () => {});
    for (const [name, use] of Object.entries(uses)) {
      const { signal } = new AbortController();
      await use(cluster, { signal }, meeting());
      assert.deepEqual(mock.calls.map((call) => `${name}: ${call.arguments[0].stack}`), []);
      await until(t, () => getEventListeners(signal, "abort").length === 0);
    }
    await cluster.leave();
  });
}

test("one signal aborts all of its calls", { timeout: 120_000 }, async (t) => {
  const cluster = await join("jobs", { peers: "localhost:0", memory: true });
  t.after(() => cluster.leave());
  const stop = new AbortController();
  const wait = (key) => cluster.get(key, { wait: true, signal: stop.signal });
  const aborted = many(() => assert.rejects(wait("never"), { name: "AbortError" }));
  await Promise.all([wait("soon"), cluster.put("soon", 1)]);
  stop.abort();
  await aborted;
});
