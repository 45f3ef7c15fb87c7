// The leases of a key that `update` creates, and releases without a quorum.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks, fakeStorage } from "../hooks/fakes.mjs";
import { until } from "../rooms/world.mjs";

const HOUR = 3_600_000;

/** Returns a function that starts a member of one cluster. */
function members(t, clusterSize, links = fakeLinks()) {
  const storage = fakeStorage();
  const options = { links, clusterSize, sessionGrace: HOUR, peerTimeout: 60_000, signal: t.signal };
  return async (seat) => {
    const cluster = await join("demo", { ...options, ...(seat && { seat, storage }) });
    t.after(() => cluster.leave());
    return cluster;
  };
}

test("a key that ends during an update is created with the leases", { timeout: 120_000 }, async (t) => {
  const cluster = await members(t, 1)(1);
  const session = await cluster.openSession();
  await cluster.set("parent", 1);
  for (const [lease, end] of [
    [() => ({ expiresIn: 300 })],
    [() => ({ until: Date.now() + 300 })],
    [() => ({ session: Promise.resolve(session) }), () => session.close()],
    [() => ({ boundTo: "parent" }), () => cluster.erase("parent")],
  ]) {
    await cluster.set("n", 1);
    assert.equal((await cluster.update("n", (n) => n + 1, lease())).value, 2);
    // On a busy machine, a deadline can pass before the update returns.
    await cluster.update("n", (n = 0) => cluster.erase("n").then(() => n + 1), lease()).then(
      ({ value }) => assert.equal(value, 1),
      ({ code }) => assert.deepEqual([code, end], ["LeaseEnded", undefined]),
    );
    await end?.();
    await until(async () => !(await cluster.get("n")));
  }
});

const disposing = (open) => async (cluster, task) => {
  const handle = await open(cluster);
  return task().finally(() => handle[Symbol.asyncDispose]());
};

const SCOPES = {
  "a lock": (cluster, task) => cluster.lock("l", task),
  "a lock with a TTL": (cluster, task) => cluster.lock("l", { ttl: HOUR }, task),
  "a lock in a session": (cluster, task) => cluster.lock("l", { session: cluster.openSession({ ttl: HOUR }) }, task),
  "a leadership": disposing((cluster) => cluster.election("e").campaign(1, { ttl: HOUR })),
  "a session": disposing((cluster) => cluster.openSession({ ttl: HOUR })),
};

describe("the end of a scope", { concurrency: true, timeout: 120_000 }, () => {
  for (const [name, scope] of Object.entries(SCOPES)) {
    for (const role of ["a seat", "an observer", "an observer of no seat"]) {
      test(`does not wait for a quorum, and releases later: ${name} on ${role}`, async (t) => {
        const member = members(t, 2);
        const seats = [await member(1), await member(2)];
        const cluster = role === "a seat" ? seats[0] : await member();
        const lost = role.endsWith("no seat") ? [1, 2] : [2];
        const task = () => Promise.all(lost.map((seat) => seats[seat - 1].leave())).then(() => "done");
        assert.equal(await scope(cluster, task), "done");
        const [other] = await Promise.all(lost.map(member));
        await other.lock("l", () => other.election("e").campaign(2));
      });
    }
  }

  test("waits for a slow quorum", async (t) => {
    let gate;
    const member = members(t, 1, fakeLinks(({ send }) => ({ send: async (frame) => (await gate, send(frame)) })));
    const [seat, observer] = [await member(1), await member()];
    await observer.lock("l", { ttl: HOUR }, () => void (gate = sleep(6000)));
    assert(await seat.lock("l", { ifAvailable: true }, Boolean));
  });
});

test("updates take one swap each, and recover from an outdated guess", { timeout: 120_000 }, async (t) => {
  const start = members(t, 1);
  const [cluster, other] = [await start(1), await start()];
  let calls = 0;
  await Promise.all(Array.from({ length: 100 }, () => cluster.update("n", (n = 0) => (calls++, n + 1))));
  assert.equal(calls, 100);
  await other.set("n", 500);
  const withdraw = (n) => (n < 300 ? Promise.reject(new Error("too little")) : n - 300);
  assert.equal((await cluster.update("n", withdraw)).value, 200);
  await assert.rejects(cluster.update("n", withdraw), /too little/);
  for (const unwritable of [new Uint8Array(20 << 20), () => {}]) {
    await other.set("n", 0);
    assert.equal((await cluster.update("n", (n) => (n === 0 ? 1 : unwritable))).value, 1);
  }
});
