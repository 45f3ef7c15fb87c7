// Arguments, options and handles of the entry points with WebAssembly, on a cluster of one seat.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { test } from "node:test";
import { runInNewContext, runInThisContext } from "node:vm";

import { encode } from "../../pkg/lib/encode.js";
import { tabOf } from "../../pkg/member/cluster.js";
import { join } from "../../pkg/ws/paxoskv.js";

const { reactive, ref } = createRequire(new URL("../../examples/bundlers/", import.meta.url))("vue");

const ALONE = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 };
const TTL = { ttl: 600_000 };

async function open(t, options = {}) {
  const cluster = await join("demo", { ...ALONE, ...options });
  t.after(() => cluster.leave());
  return cluster;
}

test("keys and values of every type may come from another realm", async (t) => {
  t.mock.method(console, "warn", () => {});
  const cluster = await open(t);
  const typed = "Uint8 Uint8Clamped Uint16 Uint32 BigUint64 Int8 Int16 Int32 BigInt64 Float32 Float64".split(" ");
  const others = ["new Date(5)", "new Map([['a', new Set([1])]])", "new Set([2])", "[{ a: Uint8Array.of(1) }]"];
  for (const source of [...typed.map((name) => `${name}Array.of("1", "2", "3").subarray(1)`), ...others]) {
    const [foreign, own] = [runInNewContext(source), runInThisContext(source)];
    await cluster.put(foreign, foreign);
    assert.deepEqual((await cluster.get(own)).value, own, source);
  }
  assert.deepEqual((await cluster.put("buffer", runInNewContext("Uint8Array.of(7).buffer"))).value, Uint8Array.of(7));
  await assert.rejects(cluster.put("pattern", runInNewContext("/a/")), { code: "InvalidArgument" });
  assert.equal((await cluster.put("dated", 1, runInNewContext("({ until: new Date(2 ** 42) })"))).won, true);
});

test("values, options and handles may be in Vue's state", async (t) => {
  const cluster = ref(await open(t)).value;
  const value = { list: [{ at: new Date(5) }], map: new Map([[1, new Set([{}])]]), bytes: Uint8Array.of(1) };
  const state = reactive({ value, session: await cluster.openSession(), election: cluster.election("e") });
  await cluster.put("key", state.value, reactive({ session: state.session }));
  assert.deepEqual((await ref(cluster.watch("key")).value.next()).value.value, value);
  await ref(await state.election.campaign(1)).value.release();
  await state.session.close();
  assert.equal(await cluster.get("key"), undefined);
});

test("releases lists each seat with its version", async (t) => {
  const { version } = createRequire(import.meta.url)("../../pkg/package.json");
  for (const rejoin of [false, true]) {
    const cluster = await open(t, { rejoin });
    await cluster.put("key", 1);
    assert.deepEqual(await cluster.releases(), [{ seat: 1, state: "self", version }]);
  }
});

test("a null option counts as missing", async (t) => {
  const nulls = (names) => Object.fromEntries(names.split(" ").map((name) => [name, null]));
  const cluster = await open(t, nulls("ws secret seat ticket data timeout signal"));
  await cluster.put("key", 1, nulls("session until expiresIn erasable mutable bucket timeout signal"));
  assert.equal((await cluster.watch("key", nulls("from onQuorum")).next()).value.value, 1);
  assert.equal(await cluster.lock("l", nulls("mode steal by ttl session"), ({ mode }) => mode), "exclusive");
});

test("disposal ends a handle, unless it was detached", async (t) => {
  const cluster = await open(t);
  const election = cluster.election("e");
  const [held, session, watch] = [await election.campaign(1), await cluster.openSession(), cluster.watch("key")];
  const detached = [await cluster.register("name", 1, TTL), await cluster.openSession(TTL)];
  const ids = detached.map((handle) => handle.detach());
  for (const handle of [held, held, session, session, watch, ...detached]) await handle[Symbol.asyncDispose]();
  assert.deepEqual([await election.leader(), session.state, (await watch.next()).done], [undefined, "ended", true]);
  for (const id of ids) assert.equal(await cluster.renewSession(id), TTL.ttl);
  await cluster[Symbol.asyncDispose]();
  await assert.rejects(cluster.get("key"), { code: "Closed" });
});

test("a thief goes ahead of a waiting candidate", async (t) => {
  const election = (await open(t)).election("e");
  const first = await election.campaign("first", { steal: true });
  const waiting = election.campaign("waiting");
  await election.leader();
  const thief = await election.campaign("thief", { steal: true });
  assert.deepEqual(await election.leader(), { value: "thief", generation: first.fencingToken + 1 });
  await thief.release();
  assert.deepEqual([(await waiting).signal.aborted, first.signal.aborted], [false, true]);
});

test("a TTL release that leave interrupts or precedes fails", async (t) => {
  const cluster = await open(t);
  const [during, after] = [await cluster.register("during", 1, TTL), await cluster.register("after", 1, TTL)];
  const [ordinary, election] = [await cluster.register("ordinary", 1), cluster.election("e")];
  await election.campaign(1, TTL);
  await Promise.all([assert.rejects(during.release(), { code: "Closed" }), ordinary.release(), cluster.leave()]);
  await assert.rejects(after.release(), { code: "Closed" });
  await assert.rejects(election.resign(), { code: "Closed" });
});

test("an option that would have no effect is refused", async (t) => {
  const cluster = await open(t);
  for (const [name, call] of [
    ["secret", () => open(t, { secret: "sixteen bytes or more" })],
    ["persist", () => open(t, { persist: true })],
    ["quota", () => open(t, { seat: [], quota: 1e6 })],
    ["autoReplace", () => open(t, { seat: [], autoReplace: 1000 })],
    ["autoReplace", () => open(t, { autoReplace: Infinity })],
    ["sessionSilence", () => open(t, { sessionSilence: 1000 })],
    ["sessionGrace", () => open(t, { sessionGrace: Infinity })],
    ["clusterSize", () => open(t, { seat: "free" })],
    ["options.seat", () => open(t, { clusterSize: 3, seat: [1, 2] })],
    ["name", () => join("demo", { ticket: "pass1.x", http: "/" })],
    ["timeout", () => join({ ticket: "pass1.x", http: "/" }, { timeout: 1 })],
    ["boundToBucket", () => cluster.put("key", 1, { boundToBucket: "other" })],
    ["expiresIn", () => cluster.put("key", 1, { until: 3_600_000 })],
    ["until", () => cluster.set("key", 1, { until: Math.floor(Date.now() / 1000) + 3600 })],
    ["AbortSignal", () => cluster.get("key", new AbortController().signal)],
    ["ifAvailable", () => cluster.lock("l", assert.fail, { ifAvailable: true })],
    ["before the callback", () => cluster.lock("l", assert.fail, 5000)],
    ["ttl", async () => cluster.election("e", TTL)],
  ]) {
    await assert.rejects(call, { code: "InvalidArgument", message: RegExp(name) }, String(call));
  }
  assert.equal(await cluster.get("key"), undefined);
});

test("methods that serve as listeners run whatever they get, and name an unknown option", async (t) => {
  const warnings = [];
  t.mock.method(console, "warn", (warning) => warnings.push(warning));
  for (const [stray, count] of [[new Event("click"), 0], [{ drian: 1 }, 4]]) {
    const cluster = await open(t);
    await cluster.election("e").resign(stray);
    await (await cluster.register("name", 1)).release(stray);
    await (await cluster.openSession()).close(stray);
    assert.equal(await cluster.whereis("name"), undefined);
    await cluster.leave(stray);
    assert.deepEqual(warnings.splice(0).map((text) => text.includes("options.drian")), Array(count).fill(true));
  }
});

test("undefined is neither a key nor the result of an update", async (t) => {
  t.mock.method(console, "warn", () => {});
  const cluster = await open(t);
  await cluster.set("accounts", { first: 1 });
  const forgetful = cluster.update("accounts", (accounts) => void accounts.first++);
  await assert.rejects(forgetful, { code: "InvalidArgument", message: /the key "accounts".*undefined/ });
  assert.deepEqual((await cluster.get("accounts")).value, { first: 1 });
  for (const call of [
    () => cluster.update("vacant", (old) => old),
    ...["get", "erase", "watch", "owner", "expiry"].map((method) => async () => cluster[method](undefined)),
    ...[undefined, ["user", undefined], { id: undefined }, new Set([undefined])].flatMap((key) => [
      () => cluster.put(key, 1),
      () => cluster.set(key, 1),
      () => cluster.swap(key, "0.0", 1),
      () => cluster.update(key, () => 1),
    ]),
  ]) {
    await assert.rejects(call, { code: "InvalidArgument", message: /undefined/ });
  }

  // A stored key that contains it stays reachable.
  const key = ["user", undefined];
  await tabOf(cluster).call((core) => core.put("", encode(key), encode(1), { erasable: true }, Infinity));
  assert.deepEqual([(await cluster.get(key)).value, await cluster.erase(key)], [1, true]);
});

test("errors name the key or the lock, without control characters", async (t) => {
  const [cluster, name, shown] = [await open(t), "a\n\x9b", /"a\\n\\u009b"/];
  await assert.rejects(cluster.update(name, () => new Promise(() => {}), { timeout: 100 }), { message: shown });
  await cluster.put(name, 1);
  await assert.rejects(cluster.update(name, assert.fail), { code: "WriteOnce", message: shown });
  const stolen = cluster.lock(name, async ({ signal }) => {
    await Promise.all([once(signal, "abort"), cluster.lock(name, { steal: true }, Boolean)]);
  });
  await assert.rejects(stolen, { code: "LeaseEnded", message: shown });
});

test("the timeout of join covers the search for a free seat", async (t) => {
  await assert.rejects(open(t, { clusterSize: undefined, seat: "free", timeout: 200 }), { code: "Timeout" });
});

test("a polyfill of WebSocketPair does not stop the WebAssembly from loading", async (t) => {
  globalThis.WebSocketPair = class {};
  t.after(() => delete globalThis.WebSocketPair);
  const unloaded = await import("../../pkg/paxoskv.js");
  const cluster = await unloaded.join("polyfill", ALONE);
  t.after(() => cluster.leave());
  assert.equal((await cluster.put("key", 1)).won, true);
});

test("a prefix watch calls onReset before the whole state", async (t) => {
  const [cluster, seen] = [await open(t), []];
  await cluster.put("a", 1);
  for await (const { key } of cluster.watchPrefix("", { onReset: () => seen.push("reset") })) {
    if (seen.push(key) === 3) break;
    await cluster.put("b", 2);
  }
  assert.deepEqual(seen, ["reset", "a", "b"]);
});
