// Scenarios for `http_client.rs`, which passes a scenario's name and the nodes that it has started.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { buffer } from "node:stream/consumers";

import { connect } from "../../../web/js/http.js";

const nodes = JSON.parse(process.argv[3]);
const urls = nodes.map(({ url }) => url);
const client = connect(urls);
const other = connect(urls.at(-1));
const LONG = 600_000;

const increment = (count = 0) => count + 1;
const tokenOf = (held) => held.fencingToken;
const assertTaken = (name, wait = 0) => assert.rejects(other.lock(name, { wait }, tokenOf), { code: "Taken" });

/** Starts a proxy for the first node. Once that has answered a `method` request, `fault` gets the client's response. */
async function proxy(method, fault) {
  const server = createServer(async (incoming, response) => {
    const forwarded = request(urls[0] + incoming.url, { method: incoming.method, headers: incoming.headers });
    const [answer] = await once(incoming.pipe(forwarded), "response");
    const body = await buffer(answer);
    if (incoming.method === method) await fault(response);
    if (!response.headersSent) response.writeHead(answer.statusCode, answer.headers).end(body);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

const hangUp = (response) => response.destroy();

async function keys() {
  assert.equal(await client.swap("k", "0.0", 1), undefined);
  const first = await client.put("k", "a", { mutable: true });
  assert.deepEqual(first, { value: "a", generation: 0, revision: 0, won: true });
  assert.deepEqual(await client.swap("k", first, "b"), { value: "b", generation: 0, revision: 1, won: true });
  assert.deepEqual(await client.swap("k", "0.0", "c"), { value: "b", generation: 0, revision: 1, won: false });
  assert.deepEqual(await client.set("k", "d"), { value: "d", generation: 0, revision: 2, won: true });
  for (const call of [
    () => client.swap("k", "0", 1),
    () => client.swap("k", "0.2", 1, { until: 1000 }),
    () => client.erase("k", { ifVersion: undefined }),
    () => client.update("k", 1),
    () => client.update("k", () => {}),
    () => client.set("k", 1, { ifVersion: "0.0" }),
    () => client.set("k", 1, { expiresIn: 1000 }),
    async () => connect([]),
  ]) {
    await assert.rejects(call, { name: "PaxosError", code: "InvalidArgument", outcomeUnknown: false });
  }
  for (const [ifVersion, erased] of [[first, false], [await client.get("k"), true], ["0.2", false]]) {
    assert.equal(await client.erase("k", { ifVersion }), erased);
  }
  const fixed = await client.put("once", 1);
  assert.deepEqual(fixed, { value: 1, generation: 0, won: true });
  await assert.rejects(client.swap("once", fixed, 2), { code: "WriteOnce" });
  await assert.rejects(client.update("once", increment), { code: "WriteOnce" });

  const count = async (url) => {
    for (let n = 0; n < 15; n++) await connect(url).update("n", async (old) => increment(old), { bucket: "b" });
  };
  await Promise.all(urls.map(count));
  assert.deepEqual(await client.get("n", { bucket: "b" }), { value: 45, generation: 0, revision: 44 });
  await assert.rejects(client.get("none", { wait: LONG, signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
}

async function sessions() {
  const session = await client.openSession({ ttl: LONG });
  await client.set("k", 1, { session });
  const leading = await client.election("e").campaign("anna", { session });
  await client.lock("a", { session }, () => client.lock("b", { session: session.id }, () => assertTaken("a")));
  assert.deepEqual([await other.lock("a", tokenOf), await other.lock("b", tokenOf)], [1, 1]);
  assert.deepEqual(await other.election("e").leader(), { value: "anna", generation: leading.fencingToken });
  await assert.rejects(client.lock("a", { session, ttl: LONG }, tokenOf), { code: "InvalidArgument" });
  assert.deepEqual([session.state, await other.renewSession(session)], ["active", LONG]);
  await session.close();
  assert.deepEqual([session.state, leading.signal.aborted, await other.get("k")], ["ended", true, undefined]);
  await assert.rejects(other.renewSession(session), { code: "LeaseEnded" });
  await assert.rejects(client.lock("a", { session }, tokenOf), { code: "LeaseEnded" });

  const election = client.election("e");
  await election.campaign("bert", { ttl: LONG });
  await election.resign();
  assert.equal(await election.leader(), undefined);

  const resumed = await other.resumeSession(await client.lock("c", { ttl: 8000 }, (held) => held.detach()));
  await assertTaken("c");
  await client.endSession(resumed.id);
  await resumed.ended;

  // The client must go by the TTL that the node granted.
  const clamped = await client.openSession({ ttl: 7_200_000 });
  assert.equal(clamped.ttl, 3_600_000);
  await clamped.close();
}

async function lostWrites() {
  const faults = [
    hangUp,
    (response) => response.writeHead(503, { connection: "close" }).end("no upstream"),
    (response) => response.writeHead(200, { connection: "close" }).end('{"value":'),
  ];
  for (const [key, fault] of faults.entries()) {
    const faulty = async (method) => connect([await proxy(method, fault), urls[0]]);
    // The first creates the key, and the second swaps.
    await assert.rejects((await faulty("PUT")).update(key, increment), { outcomeUnknown: true });
    await assert.rejects((await faulty("PUT")).update(key, increment), { outcomeUnknown: true });
    await assert.rejects((await faulty("PUT")).swap(key, "0.1", 3), { outcomeUnknown: true });
    assert.deepEqual(await (await faulty("GET")).get(key), { value: 3, generation: 0, revision: 2 });
    await assert.rejects((await faulty("DELETE")).erase(key, { ifVersion: "0.2" }), { outcomeUnknown: true });
  }
}

async function lostGrants() {
  const session = await client.openSession({ ttl: LONG });
  const lossy = await proxy("POST", hangUp);
  assert.equal(await connect([lossy, urls[0]]).lock("a", { session }, tokenOf), 1);
  // The clean-up must not release what another call holds through the same session.
  await client.lock("a", { session }, async () => {
    await assert.rejects(connect(lossy).lock("a", { session, wait: 0 }, tokenOf), { outcomeUnknown: true });
    await assertTaken("a");
  });
  await session.close();

  // The grant arrives only after another client has held the lock.
  const slow = connect(await proxy("POST", () => other.lock("b", tokenOf)));
  await assert.rejects(slow.lock("b", { ttl: 2000 }, () => assert.fail("the task ran")), { code: "LeaseEnded" });

  // Renewals reach the cluster, but the holder gets no response. It gives up before the next holder starts.
  let isCut = false;
  const cut = connect(await proxy("PUT", (response) => isCut && hangUp(response)));
  const task = async ({ signal }) => {
    isCut = true;
    assert.equal(await other.lock("c", () => signal.aborted), true);
  };
  await assert.rejects(cut.lock("c", { ttl: 3000 }, task), { code: "LeaseEnded" });
  assert.ok(isCut);
}

async function failover() {
  await client.set("k", 0);
  const states = connect(urls).watch("k");
  assert.equal((await states.next()).value.value, 0);
  let next;
  await client.lock("a", { ttl: 6000 }, async () => {
    next = connect(urls).lock("a", tokenOf);
    await assertTaken("a");
    process.kill(nodes[0].pid, "SIGSTOP");
    await Promise.all([assertTaken("a", 8000), connect(urls).get("k"), connect(urls).set("k", 1)]);
  });
  assert.equal(await next, 1);
  assert.deepEqual((await states.next()).value, { value: 1, generation: 0, revision: 1 });
  await states.return();

  process.kill(nodes[0].pid, "SIGKILL");
  assert.equal((await connect(urls).update("k", increment)).value, 2);
  await assert.rejects(connect(urls[0]).set("k", 3), { code: "Closed", outcomeUnknown: false });
}

/** The last node runs the previous release. */
async function heldByNode() {
  await assert.rejects(other.swap("k", "0.0", 1), { code: "InvalidArgument" });
  await assert.rejects(client.set("k", 1), { code: "Unsupported", outcomeUnknown: false });
  const id = await other.lock("old", { ttl: LONG }, async ({ session }) => {
    await assert.rejects(connect(urls[0]).renewSession(session), { code: "LeaseEnded" });
    assert.equal(await connect(urls).renewSession(session), LONG);
    return session;
  });
  await assert.rejects(client.renewSession(id), { code: "LeaseEnded" });
}

// This also fails a scenario that leaves a timer or a connection behind.
setTimeout(() => assert.fail("the scenario did not exit"), 90_000).unref();
await { keys, sessions, lostWrites, lostGrants, failover, heldByNode }[process.argv[2]]();
