// The option `defaultTimeout`. Browsers and workerd have tests of their own.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../pkg/http.js";
import { readCall } from "../../pkg/member/call_options.js";
import { tabOf } from "../../pkg/member/cluster.js";
import * as node from "../../pkg/node.js";
import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";
import { settings } from "../instances/support.mjs";
import { world } from "../rooms/world.mjs";

const LIMIT = { timeout: 120_000 };
const ALONE = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 };
const SESSION = `${"a".repeat(32)}.0.1`;
const LATE = { code: /^(NoQuorum|Timeout)$/ };

const observer = (options) => join("demo", { transport: [], seat: [], links: fakeLinks(), ...options });

/** For each entry, a handle whose calls get no answer. */
const CUT_OFF = {
  member: (_, options) => observer(options),
  rejoin: (_, options) => observer({ ...options, rejoin: true }),
  node: async (_, options) => node.join("demo", { ...(await settings()), ...options }),
  async room(t, options) {
    const { open } = world(t, { sessionGrace: 600_000 });
    await open();
    const device = await open({ options });
    device.side = "away";
    return device.room;
  },
  http: async (t, options) => connect(await silentNode(t), options),
  pass: async (t, options) => join({ ticket: "pass1.x", http: await silentNode(t), ...options }),
};

async function silentNode(t) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

const CALLS = [
  (cluster) => cluster.put("k", 1),
  (cluster) => cluster.set("k", 1, { bucket: "b", timeout: undefined }),
  (cluster) => cluster.swap("k", "0.0", 1, null),
  (cluster) => cluster.update("k", () => 1),
  (cluster) => cluster.get("k"),
  (cluster) => cluster.erase("k"),
  (cluster) => cluster.erasePrefix("k"),
  (cluster) => cluster.expiry("k"),
  (cluster) => cluster.keys(undefined, { consistent: true }).next(),
  (cluster) => cluster.lock("l", { ifAvailable: true }, assert.fail),
  (cluster) => cluster.election("e").leader(),
  (cluster) => cluster.openSession({ ttl: 60_000 }),
  (cluster) => cluster.resumeSession(SESSION),
  (cluster) => cluster.renewSession(SESSION),
  (cluster) => cluster.endSession(SESSION),
];

const MEMBER_CALLS = [
  (cluster) => cluster.session,
  (cluster) => cluster.owner("k"),
  (cluster) => cluster.lock("l", { steal: true }, assert.fail),
  (cluster) => cluster.createBucket("b"),
  (cluster) => cluster.dropBucket("b"),
  (cluster) => cluster.locks({ consistent: true }).next(),
  (cluster) => cluster.query({ consistent: true }),
  (cluster) => cluster.register("n", 1),
  (cluster) => cluster.whereis("n"),
  (cluster) => cluster.election("e").call(1),
];

const ROOM_CALLS = [(room) => room.presence.set(1), (room) => room.presence.list(), (room) => room.broadcast(1)];

for (const [entry, open] of Object.entries(CUT_OFF)) {
  test(`${entry}: ends calls that name no timeout, but not waits`, LIMIT, async (t) => {
    t.mock.method(console, "warn", () => {});
    const cluster = await open(t, { defaultTimeout: 50 });
    t.after(() => cluster.leave());
    const stop = new AbortController();
    const { signal } = stop;
    const waits = [
      cluster.lock("other", { signal }, assert.fail),
      cluster.election("other").campaign(1, { signal }),
      cluster.get("other", { wait: true, signal }),
      cluster.watch("other", { signal }).next(),
      ...(cluster.closed ? [cluster.barrier("other", 2, { signal }), cluster.monitor(SESSION, { signal })] : []),
      ...(entry === "node" ? [cluster.ready({ signal })] : []),
      cluster.put("other", 1, { timeout: Infinity, signal }),
      cluster.put("other", 1, { timeout: 600_000, signal }),
    ].map((wait) => wait.catch((error) => error));
    const calls = [...CALLS, ...(cluster.closed ? MEMBER_CALLS : []), ...(entry === "room" ? ROOM_CALLS : [])];
    await Promise.all(calls.map((call) => assert.rejects(call(cluster), LATE, String(call))));
    await sleep(100);
    stop.abort("still waiting");
    assert.deepEqual(await Promise.all(waits), waits.map(() => "still waiting"));
  });

  test(`${entry}: refuses a default that is not a positive number`, LIMIT, async (t) => {
    for (const defaultTimeout of [0, "5s"]) {
      const message = "options.defaultTimeout: expected a positive number of milliseconds";
      await assert.rejects(open(t, { defaultTimeout }), { code: "InvalidArgument", message });
    }
  });
}

test("ends the wait for a release, which continues in the background", LIMIT, async (t) => {
  const waiting = [];
  let isCut = false;
  const deliver = (receive, message) => (isCut ? waiting.push([receive, message]) : setImmediate(receive, message));
  const { open } = world(t, { sessionGrace: 600_000, peerTimeout: 600_000 }, deliver);
  const [{ room: host }, { room }] = [await open(), await open({ options: { defaultTimeout: 50 } })];
  const election = room.election("e");
  await election.campaign(1);
  const [held, session] = [await room.election("f").campaign(1), await room.openSession({ timeout: Infinity })];
  isCut = true;
  await Promise.all([election.resign(), held.release(), session.close()].map((call) => assert.rejects(call, LATE)));
  isCut = false;
  for (const [receive, message] of waiting) receive(message);
  await Promise.all([host.election("e").campaign(2), host.election("f").campaign(2), host.monitor(session.id)]);
});

test("calls keep their other options, and their checks", LIMIT, async (t) => {
  const cluster = await join("demo", { ...ALONE, defaultTimeout: 600_000 });
  t.after(() => cluster.leave());
  const { put, get, lock } = cluster;
  await put("k", 1, Object.freeze(Object.create({ bucket: "inherited" })));
  assert.deepEqual([await get("k"), (await get("k", { bucket: "inherited" })).value], [undefined, 1]);
  assert.equal(await lock("l", ({ name }) => name), "l");
  await assert.rejects(get("k", { misspelt: 1 }), { message: /options.misspelt: not an option/ });
  await assert.rejects(get("k", 5), { message: "options: expected an object" });
  await assert.rejects(cluster.erase("k", { ifVersion: undefined }), { message: /options.ifVersion/ });
});

test("a new method gets the default by reading its options", LIMIT, async (t) => {
  const cluster = await join("demo", { ...ALONE, defaultTimeout: 1234 });
  t.after(() => cluster.leave());
  const timeoutFor = (options) => readCall(tabOf(cluster), "unheardOf", options, "timeout signal").timeout;
  assert.deepEqual([undefined, { timeout: 5 }, { timeout: Infinity }].map(timeoutFor), [1234, 5, Infinity]);
});

test("the default does not limit the calls that create a room", LIMIT, async (t) => {
  const { room } = await world(t, { defaultTimeout: Number.MIN_VALUE }).open();
  assert.equal(room.seat, 1);
});

test("serve with a TTL keeps waiting for a quorum", LIMIT, async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const cluster = await observer({ defaultTimeout: 1 });
  t.after(() => cluster.leave());
  cluster.election("e").serve(Boolean, { ttl: 60_000 });
  await assert.rejects(cluster.get("k", { timeout: 100 }), LATE);
  assert.deepEqual(warn.mock.calls.filter(({ arguments: [text] }) => text.includes("serve")), []);
});
