// `leave({ drain })`, and the warning of a plain `leave()`. Browsers and workerd have tests of their own.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../pkg/http.js";
import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";
import { world } from "../rooms/world.mjs";

const LIMIT = { timeout: 120_000 };
const DRAIN = { drain: Infinity };
const TTL = { ttl: 600_000 };
const CLOSED = { name: "PaxosError", code: "Closed", message: /is leaving/ };

const never = () => new Promise(() => {});
const isFree = (cluster, name) => cluster.lock(name, { ifAvailable: true }, Boolean);

/** Two members: an observer that is to leave, and the only seat. */
async function members(t, options) {
  const shared = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000, links: fakeLinks() };
  const other = await join("two", { ...shared, seat: 1 });
  const cluster = await join("two", { ...shared, seat: [], ...options });
  t.after(() => cluster.leave().then(() => other.leave()));
  return [cluster, other];
}

async function devices(t) {
  const { open } = world(t, { sessionGrace: 600_000 });
  const other = await open();
  return [(await open()).room, other.room];
}

/** Two clients of a scripted node, which has locks but no queue: a request that may wait gets no answer. */
async function clients(t) {
  const holders = new Map();
  let sessions = 0;
  const open = () => ({ session: `${"a".repeat(32)}.0.${++sessions}`, ttl_ms: TTL.ttl });
  const answer = (method, { pathname: path, searchParams: query }) => {
    if (method === "DELETE") {
      for (const [name, session] of holders) if (name === path || path.endsWith(session)) holders.delete(name);
    }
    if (method !== "POST") return { ttl_ms: TTL.ttl };
    if (path === "/v1/sessions") return open();
    if (holders.has(path)) return /^0/.test(query.get("wait")) ? { status: 409, code: "Taken" } : never();
    holders.set(path, query.get("session") ?? open().session);
    return { token: 0, session: holders.get(path), ttl_ms: TTL.ttl };
  };
  const server = createServer(async ({ method, url }, response) => {
    const body = await answer(method, new URL(url, "http://localhost"));
    response.writeHead(body.status ?? 200, { "paxoskv-cluster-id": "1" }).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const both = [1, 2].map(() => connect(`http://127.0.0.1:${server.address().port}`));
  t.after(() => Promise.all(both.map((client) => client.leave())).then(() => server.close().closeAllConnections()));
  return both;
}

/** Resolves once a callback runs under the lock. It runs until `finish` is called. */
function start(cluster, name, options = {}) {
  return new Promise((started, failed) => {
    const result = cluster.lock(name, options, (held) => new Promise((finish) => started({ held, finish, result })));
    result.catch(failed);
  });
}

function warningsOf(t) {
  const warnings = [];
  t.mock.method(console, "warn", (text) => /drain|ignored/.test(text) && warnings.push(text));
  return warnings;
}

const ENTRIES = { member: members, rejoin: (t) => members(t, { rejoin: true }), room: devices, http: clients };

for (const [entry, pair] of Object.entries(ENTRIES)) {
  describe(entry, LIMIT, () => {
    test("a holder is told to stop, and keeps its lock until it has finished", async (t) => {
      const [[cluster, other], warnings] = [await pair(t), warningsOf(t)];
      const [jobs, events] = [{ plain: await start(cluster, "plain"), ttl: await start(cluster, "ttl", TTL) }, []];
      for (const { held } of Object.values(jobs)) held.signal.onabort = () => events.push(held.name);
      const left = cluster.leave(DRAIN);
      assert.deepEqual(events, ["plain", "ttl"]);
      for (const [name, { held, finish, result }] of Object.entries(jobs)) {
        assert.throws(() => held.signal.throwIfAborted(), CLOSED);
        assert.equal(await isFree(other, name), false);
        finish(name);
        assert.equal(await result, name);
      }
      await left;
      assert.deepEqual([await isFree(other, "plain"), await isFree(other, "ttl"), warnings], [true, true, []]);
      await assert.rejects(cluster.get("key"), { code: "Closed" });
    });

    test("waiters and new requests are rejected, while a leader is awaited", async (t) => {
      const [cluster, other] = await pair(t);
      const leading = await cluster.election("own").campaign(1);
      await Promise.all([start(other, "taken").then(({ finish }) => t.after(finish)), other.election("e").campaign(1)]);
      const ask = () => [cluster.lock("taken", assert.fail), cluster.election("e").campaign(2)];
      const waiting = ask();
      await isFree(cluster, "taken");
      const left = cluster.leave(DRAIN).then(() => "left");
      await Promise.all([...waiting, ...ask(), isFree(cluster, "free")].map((call) => assert.rejects(call, CLOSED)));
      assert.deepEqual([leading.signal.aborted, await Promise.race([left, sleep(50, "held")])], [true, "held"]);
      await Promise.all([leading.release(), left]);
      await other.election("own").campaign(2);
    });

    test("a lock that is taken from its callback is named in a warning", async (t) => {
      const warnings = warningsOf(t);
      for (const [options, advice] of [[undefined, /use leave\({ drain/], [{ drain: 20 }, /after a drain of 20 ms/]]) {
        const [[cluster, other], name] = [await pair(t), `of-${entry}`];
        await (await start(cluster, "released")).held.release();
        const { finish, result } = await start(cluster, name);
        await cluster.leave(options);
        assert.deepEqual(warnings.splice(0).map((text) => [text.includes(name), advice.test(text)]), [[true, true]]);
        assert.equal(await other.lock(name, Boolean), true);
        finish();
        await assert.rejects(result, { code: "LeaseEnded" });
      }
    });

    test("a plain leave ends a drain, and an invalid drain changes nothing", async (t) => {
      const [cluster] = await pair(t);
      for (const drain of [true, -1, NaN, "10s"]) {
        await assert.rejects(cluster.leave({ drain }), { code: "InvalidArgument", message: /options.drain: expected/ });
      }
      await cluster.election("e").campaign(1);
      await Promise.all([cluster.leave(DRAIN), cluster.leave()]);
    });

    test("a detached lock does not delay a drain, and stays held", async (t) => {
      const [cluster, other] = await pair(t);
      (await start(cluster, "detached", TTL)).held.detach();
      await cluster.leave(DRAIN);
      assert.equal(await isFree(other, "detached"), false);
    });
  });
}

test("a lock that is lost during a drain rejects, and no longer delays it", LIMIT, async (t) => {
  const [cluster, other] = await members(t);
  const { finish, result } = await start(cluster, "job");
  await Promise.all([cluster.leave(DRAIN), other.lock("job", { steal: true }, Boolean)]);
  finish();
  await assert.rejects(result, { code: "LeaseEnded" });
});

test("a drain does not wait for a release that has no quorum", LIMIT, async (t) => {
  warningsOf(t);
  const [cluster, seat] = await members(t);
  const { finish } = await start(cluster, "job");
  await seat.leave();
  const left = cluster.leave(DRAIN);
  finish();
  await left;
});

test("a loop that retries at once does not starve a drain", LIMIT, async (t) => {
  const [cluster] = await members(t);
  const { finish } = await start(cluster, "job");
  let isClosed = false;
  cluster.leave(DRAIN).then(() => setTimeout(() => (isClosed = true)));
  setTimeout(finish);
  const retry = async (call) => {
    for (let tries = 0; !isClosed; tries++) await call().catch(() => assert(tries < 100_000));
  };
  await Promise.all([retry(() => cluster.lock("next", assert.fail)), retry(() => cluster.get("key"))]);
});

for (const options of [{}, { concurrent: true }, TTL, { ...TTL, concurrent: true }]) {
  test(`a leader that serves with ${JSON.stringify(options)} answers before it resigns`, LIMIT, async (t) => {
    const [cluster, other] = await members(t);
    const election = other.election("e");
    let answer;
    const { leading, finish } = await new Promise((started) => {
      cluster.election("e").serve((_, leading) => new Promise((finish) => started({ leading, finish })), options);
      answer = election.call("first");
    });
    election.serve(() => "successor");
    const left = cluster.leave(DRAIN);
    assert.equal(leading.signal.aborted, true);
    const later = election.call("later", { retry: "ttl" in options });
    // This is longer than a handler may take after a loss.
    await sleep(1200);
    assert.equal((await election.leader()).generation, leading.fencingToken);
    finish("leaver");
    assert.deepEqual([(await answer).value, (await later).value], ["leaver", "successor"]);
    await left;
  });
}
