// Calls, and what becomes of them when responses are lost or nodes fail.

import assert from "node:assert/strict";

import { LONG, connect, given, hangUp, increment, proxy, tokenOf, until, urls, warnings } from "./setup.mjs";

const { nodes } = given;
const client = connect(urls);
const other = connect(urls.at(-1));

const assertTaken = (name, wait = 0) => assert.rejects(other.lock(name, { wait }, tokenOf), { code: "Taken" });

const FAULTS = [
  hangUp,
  (response) => response.writeHead(503, { connection: "close" }).end("no upstream"),
  (response) => response.writeHead(200, { connection: "close" }).end('{"value":'),
];

export async function keys() {
  assert.equal(await client.swap("k", "0.0", 1), undefined);
  const first = await client.put("k", "a", { mutable: true });
  assert.deepEqual(first, { value: "a", generation: 0, revision: 0, won: true });
  assert.deepEqual(await client.swap("k", first, "b"), { value: "b", generation: 0, revision: 1, won: true });
  assert.deepEqual(await client.swap("k", "0.0", "c"), { value: "b", generation: 0, revision: 1, won: false });
  assert.deepEqual(await client.set("k", "d"), { value: "d", generation: 0, revision: 2, won: true });
  for (const call of [
    () => client.swap("k", "0", 1),
    () => client.swap("k", "0.2", 1, { expiresIn: 1000 }),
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

export async function sessions() {
  const session = await client.openSession({ ttl: LONG });
  await client.set("k", 1, { session });
  const leading = await client.election("e").campaign("anna", { session });
  await client.lock("a", { session }, () => client.lock("b", { session: session.id }, () => assertTaken("a")));
  assert.deepEqual([await other.lock("a", tokenOf), await other.lock("b", tokenOf)], [1, 1]);
  assert.deepEqual(await other.election("e").leader(), { value: "anna", generation: leading.fencingToken });
  await assert.rejects(client.election("f").campaign(1, { session, ttl: LONG }), { code: "InvalidArgument" });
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
}

export async function busyKeys() {
  let calls = 0;
  const counted = (old) => (calls++, increment(old));
  const results = await Promise.all(Array.from({ length: 100 }, () => client.update("n", counted)));
  assert.deepEqual([calls, results.at(-1).value], [100, 100]);

  // A queued update keeps its timeout, and can be awaited by the function of the one before.
  const nesting = async (old) => {
    if (old > 100) return old + 1;
    await assert.rejects(client.update("n", () => assert.fail(), { timeout: 1 }), { code: "Timeout" });
    return (await client.update("n", increment)).value;
  };
  assert.equal((await client.update("n", nesting)).value, 102);
}

export async function lostWrites() {
  for (const [key, fault] of FAULTS.entries()) {
    const faulty = async (method) => connect([await proxy(method, fault), await proxy(method, fault)]);
    // A vacant key is created by a put.
    await assert.rejects((await faulty("PUT")).update(key, increment), { outcomeUnknown: true });
    await assert.rejects((await faulty("PUT")).set(key, 2, { timeout: LONG }), { outcomeUnknown: true });
    const reader = connect([await proxy("GET", (response, { url }) => url !== "/readyz" && fault(response)), urls[0]]);
    assert.deepEqual(await reader.get(key), { value: 2, generation: 0, revision: 1 });
    await assert.rejects((await faulty("DELETE")).erase(key), { outcomeUnknown: true });
  }
}

export async function lostSwaps() {
  const lanes = new Set();
  /** A client whose first write loses its response, after `meanwhile`. Each request goes to another node. */
  const lossy = async (method, fault, meanwhile) => {
    let [writes, turn] = [0, 0];
    const lose = async (response, { headers }) => {
      lanes.add(headers["paxoskv-swap-id"]?.split(".")[0]);
      if (writes++ > 0) return assert.match(headers["paxoskv-swap-id"], /;retry$/);
      await meanwhile?.();
      fault(response);
    };
    return connect(await proxy(method, lose, (path) => urls[turn++ % urls.length] + path));
  };
  for (const [key, fault] of FAULTS.entries()) {
    const at = (revision, won) => ({ value: revision, generation: 0, revision, won });
    const overtake = () => other.update(key, increment).then(() => other.update(key, increment));
    await other.set(key, 0);
    assert.deepEqual(await (await lossy("PUT", fault)).swap(key, "0.0", 1), at(1, true));
    assert.deepEqual(await (await lossy("PUT", fault)).swap(key, "0.0", 1), at(1, false));
    assert.deepEqual(await (await lossy("PUT", fault, overtake)).update(key, increment), at(2, true));
    assert.deepEqual(await connect([await proxy("PUT", fault), urls[1]]).update(key, increment), at(5, true));
    assert.equal(await (await lossy("DELETE", fault, () => other.set(key, 0))).erase(key, { ifVersion: "0.5" }), true);
    assert.equal(await (await lossy("DELETE", fault)).erase(key, { ifVersion: "0.5" }), false);
    assert.equal((await other.get(key)).value, 0);
  }
  assert.equal(lanes.size, 1);

  // No response ever arrives.
  await other.set("k", 0);
  const cut = connect(await proxy("PUT", hangUp));
  await assert.rejects(cut.swap("k", "0.0", 1, { timeout: 1000 }), { outcomeUnknown: true });

  await other.set("n", 0);
  let responses = 0;
  const flaky = connect(await proxy("PUT", (response) => ++responses % 3 === 0 && hangUp(response)));
  const results = await Promise.all(Array.from({ length: 10 }, () => flaky.update("n", increment)));
  assert.deepEqual([new Set(results.map(({ value }) => value)).size, (await other.get("n")).value], [10, 10]);
}

export async function twoClusters() {
  const refusal = { code: "Refused", message: /different clusters/, outcomeUnknown: false };
  const mixed = connect([urls[0], given.foreign]);
  for (const call of [() => mixed.get("k"), () => mixed.put("k", 1), () => mixed.watch("k").next()]) {
    await assert.rejects(call, refusal);
  }

  // The addresses change their cluster after the client has checked them.
  let target = urls[0];
  const moving = () => proxy(undefined, undefined, (path) => target + path);
  const [several, single] = [connect([await moving(), await moving()]), connect(await moving())];
  await Promise.all([several.status(), single.status()]);
  target = given.foreign;
  await assert.rejects(several.put("k", 1), refusal);
  await assert.rejects(several.get("k"), refusal);
  assert.deepEqual([await single.get("k"), await other.get("k")], [undefined, undefined]);
  assert.match(warnings.join(), /now answers for a different cluster/);
  target = urls[0];
  await assert.rejects(single.get("k"), refusal);

  // A restored cluster has the key but no receipts, so a call must not continue there.
  const restored = connect(given.foreign);
  const restore = () => (target = given.foreign);
  const lose = (response) => target !== given.foreign && (restore(), hangUp(response));
  for (const [key, method, call, outcomeUnknown] of [
    [1, "PUT", (lossy) => lossy.update(1, increment), true],
    [2, "PUT", (lossy) => lossy.swap(2, "0.0", 1), true],
    [3, "DELETE", (lossy) => lossy.erase(3, { ifVersion: "0.0" }), true],
    [4, "PUT", (lossy) => lossy.update(4, () => (restore(), lossy.status())), false],
  ]) {
    target = urls[0];
    await Promise.all([other.set(key, 0), restored.set(key, 0)]);
    const lossy = connect(await proxy(method, lose, (path) => target + path));
    await assert.rejects(call(lossy), { code: "Refused", message: /different cluster/, outcomeUnknown });
    assert.equal((await restored.get(key)).revision, 0);
  }
}

export async function lostGrants() {
  const session = await client.openSession({ ttl: LONG });
  const lossy = await proxy("POST", hangUp);
  assert.equal(await connect([lossy, urls[0]]).lock("a", { session }, tokenOf), 1);
  // The clean-up must not release what another call holds through the same session.
  await client.lock("a", { session }, async () => {
    await assert.rejects(connect(lossy).lock("a", { session, wait: 0 }, tokenOf), { outcomeUnknown: true });
    await assertTaken("a");
  });
  // An aborted request is withdrawn. If that gets no answer, it could still release the session's next hold.
  const [aborter, releases] = [new AbortController(), []];
  const route = (path) => (path.startsWith("/v1/locks/d") && aborter.abort(), urls[0] + path);
  const deaf = connect(await proxy("DELETE", (response, { url }) => releases.push(url) < 2 && hangUp(response), route));
  await other.lock("d", async () => {
    await assert.rejects(deaf.lock("d", { session, signal: aborter.signal }, tokenOf), { name: "AbortError" });
    await assert.rejects(client.lock("d", { session, wait: 0 }, tokenOf), { code: "Refused" });
  });
  assert.deepEqual(releases.slice(0, 2), Array(2).fill(`/v1/locks/d?session=${session.id}`));
  await session.close();

  // The grant arrives only after another client has held the lock. Until then, renewals do not reach the cluster.
  let isLate = true;
  const delay = (_, { url }) => url.startsWith("/v1/locks/") && other.lock("b", tokenOf).then(() => (isLate = false));
  const misroute = (path) => urls[0] + (isLate && path.startsWith("/v1/sessions/") ? "/absent" : path);
  const slow = connect(await proxy("POST", delay, misroute));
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

export async function failover() {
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

export async function forgottenResult() {
  const first = await client.set("k", 0);
  let attempts = 0;
  const loseUntilForgotten = async (response, { url, headers }) => {
    if (attempts++ > 0) return;
    await other.set("k", 2);
    const retry = { "if-match": headers["if-match"], "paxoskv-swap-id": `${headers["paxoskv-swap-id"]};retry` };
    const repeat = async (node) => (await fetch(node + url, { method: "PUT", headers: retry, body: "1" })).json();
    for (const node of urls) await until(async () => !(await repeat(node)).won);
    assert.equal((await repeat(urls[0])).forgotten, true);
    hangUp(response);
  };
  const swap = connect(await proxy("PUT", loseUntilForgotten)).swap("k", first, 1, { timeout: LONG });
  await assert.rejects(swap, { code: "Timeout", status: 504, outcomeUnknown: true, message: /read the key/ });
}
