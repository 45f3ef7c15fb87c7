// Options, keys and values: each takes effect, or is refused or warned about by name.

import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";

import { LONG, connect, hangUp, next, proxy, tokenOf, until, urls, warnings } from "./setup.mjs";

const [client, other] = urls.map((url) => connect(url));
const assertWarned = (pattern) => assert.match(warnings.splice(0).join("\n"), pattern);

async function nullBucket() {
  await client.put("stored", 1, { bucket: "null" });
  assert.equal((await client.get("stored", { bucket: null })).value, 1);
  assertWarned(/options.bucket/);
}

async function leases() {
  await client.put("a", 1, { expiresIn: 3000, session: null, timeout: Infinity });
  await client.put("parent", 1, { erasable: true });
  await client.put("child", 1, { bucket: "b", boundTo: "parent" });
  await client.erase("parent");
  assert.equal(await client.get("child", { bucket: "b" }), undefined);
  await until(async () => !(await client.get("a")));
  for (const [at, lease] of [() => ({ until: new Date(Date.now() + 500) }), () => ({ expiresIn: "0.5s" })].entries()) {
    // On a busy machine, the lease can end before the write returns.
    const writes = ["put", "set", "update"].map(async (method) => {
      const written = client[method]([method, at], method === "update" ? () => 1 : 1, lease());
      await written.catch(({ code }) => assert.equal(code, "LeaseEnded"));
      await until(async () => !(await client.get([method, at])));
    });
    await Promise.all(writes);
  }
  await assert.rejects(client.put("past", 1, { until: new Date(0) }), { code: "LeaseEnded" });
  await assert.rejects(client.put("past", 1, { until: new Date(NaN) }), { code: "InvalidArgument" });
  assert.deepEqual(warnings, []);
  await client.put("moment", 1, { until: Date.now() });
  assertWarned(/options.until: a duration/);
}

async function unknownOptions() {
  const [typo, election] = [{ typo: 1 }, client.election("e")];
  connect(urls, typo);
  assertWarned(/options.typo: not an option of connect/);
  const lenient = { put: ["k", 1], get: ["k"], erase: [0], keys: [""], watch: [0], watchPrefix: [""], lock: ["l"] };
  for (const [method, args] of Object.entries({ ...lenient, status: [] })) {
    await client[method](...args, typo, tokenOf);
    assertWarned(new RegExp(`options.typo: not an option of ${method};`));
  }
  const sessions = { openSession: [], resumeSession: [""], renewSession: [""], endSession: [""] };
  const strict = { ...sessions, set: [0, 1], swap: [0, "0.0", 1], update: [0, tokenOf], campaign: [1], leader: [] };
  for (const [method, args] of Object.entries(strict)) {
    const called = (method in election ? election : client)[method](...args, typo);
    await assert.rejects(called, { code: "InvalidArgument", message: /options.typo/ });
  }
  await assert.rejects(client.get("k", { timeout: -1 }), { code: "InvalidArgument", message: /options.timeout/ });
  await assert.rejects(client.barrier("b", 2), { code: "Unsupported", message: /barrier/ });
  await client.lock("l", { ttl: 7_200_000 }, tokenOf);
  assertWarned(/ttl: lowered/);
}

async function strictClient() {
  const strict = connect(urls, { strict: true });
  const refusal = (options) => ({ code: "InvalidArgument", message: RegExp(`options.${Object.keys(options)[0]}:`) });
  const puts = [{ ttl: LONG }, { expiresIn: "soon" }, { mutable: true, erasable: false }, { boundToBucket: "b" }];
  for (const options of puts) await assert.rejects(strict.put("strict", 1, options), refusal(options));
  assert.equal(await strict.get("strict"), undefined);
  for (const options of [{ mode: "read" }, { steal: true, ifAvailable: true }, { session: "none" }]) {
    await assert.rejects(strict.lock("strict", options, assert.fail), refusal(options));
  }
  const typo = { typo: 1 };
  for (const method of ["get", "erase", "keys", "watch", "watchPrefix"]) {
    await assert.rejects(async () => strict[method]("strict", typo), refusal(typo));
  }
  await assert.rejects(strict.lock("strict", assert.fail, typo), refusal(typo));
  assert.throws(() => strict.election("strict", typo), refusal(typo));
  assert.throws(() => connect(urls, { ...typo, strict: true }), refusal(typo));
  assert((await strict.put("strict", 1, { expiresIn: "10m" })).won);
  assert(await strict.lock("strict", { ttl: LONG }, Boolean));
  assert.deepEqual(warnings, []);
}

/** The previous release ignores these options, so the calls must succeed. */
async function invalidOptions() {
  const session = await client.openSession({ ttl: LONG });
  const entry = { value: 1, generation: 0 };
  const put = async (options) => {
    await client.put(options, 1, options);
    assert.deepEqual(await client.get(options), entry);
  };
  const lock = async (options) => assert(await client.lock(JSON.stringify(options), options, Boolean));
  const first = (method) => async (options) => {
    const iterator = client[method]("k", options);
    assert.equal((await next(iterator)).value, 1);
    await iterator.return();
  };
  for (const [call, ...cases] of [
    [put, { expiresIn: "soon" }, { mutable: "perhaps" }, { mutable: true, erasable: false }, { boundToBucket: 7 }],
    [lock, { timeout: "soon" }, { mode: "readwrite" }, { ifAvailable: "yes" }, { steal: "" }, { session: "mine" }],
    [lock, { ttl: LONG, session }, { steal: true, ifAvailable: true }, { steal: true, mode: "shared" }],
    [(options) => client.get("k", options), { local: "yes" }],
    [(options) => connect(urls[0], options), { typed: "yes" }],
    [first("watch"), { from: -1 }, { onQuorum: true }, { signal: false }],
  ]) {
    for (const options of cases) {
      await call(options);
      assertWarned(new RegExp(`options.${Object.keys(options)[0]} is ignored`));
    }
  }
  // Warnings are not repeated.
  await Promise.all([put({ expiresIn: false }), first("keys")({ timeout: "soon" }), client.status({ timeout: -1 })]);
  await assert.rejects(client.set("s", 1, { expiresIn: "soon" }), { code: "InvalidArgument", message: /expiresIn/ });
  await session.close();
}

async function misplacedOptions() {
  await client.lock("l", tokenOf, { by: "me" });
  client.election("e", { ttl: LONG });
  assert.equal(client.session, undefined);
  assertWarned(/options.by is ignored[^]*options.ttl is ignored[^]*cluster.session/);
  const timed = { timeout: 1 };
  await (await client.election("misplaced").campaign(1)).release(timed);
  await client.election("misplaced").resign(timed);
  await (await client.openSession()).close(timed);
  await connect(urls).leave(timed);
  assertWarned(/options.timeout is ignored: release[^]*resign[^]*close[^]*leave/);
}

async function names() {
  for (const name of ["", ".", "..", "a/../b", "a//b", "a?b#c%", "7", "\u2028"]) {
    assert.equal((await client.put(name, name, { bucket: "names" })).won, true);
    assert.equal((await client.get(name, { bucket: "names" })).value, name);
    assert.equal(await client.lock(name, tokenOf), 0);
  }
  await assert.rejects(client.get("\ud800"), { code: "InvalidArgument" });
}

async function values() {
  const source = "[new Map([['a', 1]]), { set: new Set([2n]) }, Uint8Array.of(1, 2), Float32Array.of(3)]";
  const expected = [new Map([["a", 1]]), { set: new Set([2n]) }, Uint8Array.of(1, 2), Float32Array.of(3)];
  const { value } = await client.set("v", runInNewContext(source));
  assert.deepEqual(value, expected);
  assert.deepEqual([value[2].$cbor, JSON.stringify(value[2])], ["420102", '{"$cbor":"420102"}']);
  assert.equal((await client.update("v", ([map]) => map.set("b", 2))).value.size, 2);
  assert.deepEqual(warnings, []);
  assert.deepEqual((await client.set("v", [new Date(0), NaN])).value, ["1970-01-01T00:00:00.000Z", null]);
  assertWarned(/Date.*typed[^]*NaN/);
  await assert.rejects(client.set("v", 1n), { code: "InvalidArgument", message: /BigInt/ });

  const typed = connect(urls[0], { typed: true });
  const all = [...expected, new Date(1), NaN, -0, 2n ** 70n, 2 ** 60, undefined, { $cbor: "00" }, { a: undefined }];
  const key = [Uint8Array.of(1), 2n ** 53n + 1n];
  await typed.put(key, all, { bucket: "typed" });
  for (const iterator of [typed.keys("", { bucket: "typed" }), typed.watchPrefix("", { bucket: "typed" })]) {
    assert.deepEqual(await next(iterator), { key, value: all, generation: 0 });
    await iterator[Symbol.asyncDispose]();
  }
}

async function locks() {
  await client.lock("m", { mode: "shared", ttl: LONG }, async () => {
    assert.equal(await other.lock("m", { ifAvailable: true }, (held) => held), null);
    assert.equal(await other.lock("m", { mode: "shared" }, (held) => held.mode), "shared");
    await assert.rejects(other.lock("m", { timeout: 200 }, tokenOf), { code: "Timeout" });
  });
  const session = await client.lock("s", { ttl: LONG }, (held) => held.detach());
  assert.equal(await other.lock("s", { steal: true }, tokenOf), 1);
  await assert.rejects(client.renewSession(session), { code: "LeaseEnded" });
  (await client.election("s").campaign("old", { ttl: LONG })).detach();
  const leading = await other.election("s").campaign("new", { steal: true });
  assert.equal((await client.election("s").leader()).value, "new");
  await leading[Symbol.asyncDispose]();
  assert.equal(await client.election("s").leader(), undefined);
}

async function disposal() {
  const leaving = connect(urls[0]);
  const session = await leaving.openSession({ ttl: LONG });
  await session[Symbol.asyncDispose]();
  await assert.rejects(client.renewSession(session), { code: "LeaseEnded" });
  const held = await leaving.election("d").campaign(1);
  const rejection = assert.rejects(leaving.get("none", { wait: true }), { code: "Closed" });
  const [waiting, unread] = [leaving.watchPrefix("none").next(), leaving.watch("none")];
  await Promise.all([rejection, leaving[Symbol.asyncDispose]()]);
  assert.deepEqual([(await waiting).done, (await unread.next()).done], [true, true]);
  await assert.rejects(leaving.watch("none").next(), { code: "Closed" });
  assert.deepEqual([held.signal.aborted, await client.election("d").leader()], [true, undefined]);
}

/** Each wait passes at once, and one of 300 s loses its connection, as it does in Node's `fetch`. */
async function longWaits() {
  let waited = 0;
  const pass = (response, { url }) => {
    const wait = Number(/wait=(\d+)/.exec(url)?.[1] ?? 0);
    return wait >= 300_000 ? hangUp(response) : (waited += wait) > 400_000 && client.put("w", 1);
  };
  const hurried = connect(await proxy("GET", pass, (path) => urls[0] + path.replace(/wait=\d+/, "wait=0")));
  assert.equal((await hurried.get("w", { wait: LONG })).value, 1);
}

async function timeouts() {
  await assert.rejects(client.get("none", { wait: true, timeout: 100 }), { code: "Timeout" });
  const silent = connect(await proxy("PUT", () => new Promise(() => {})));
  await assert.rejects(silent.put("t", 1, { timeout: 100 }), { code: "Timeout", outcomeUnknown: true });
}

export async function options() {
  await nullBucket();
  for (const check of [leases, unknownOptions, names, values, locks, disposal, longWaits, timeouts]) await check();
  for (const check of [invalidOptions, misplacedOptions, strictClient]) await check();
  assert.deepEqual(warnings, []);
}
