// Options, keys and values: each takes effect, or is refused by name.

import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";

import { LONG, connect, hangUp, next, proxy, tokenOf, until, urls, warnings } from "./setup.mjs";

const [client, other] = urls.map((url) => connect(url));
const refusal = (options) => ({
  code: "InvalidArgument",
  message: RegExp(`options.${Object.keys(options)[0]}:`),
  outcomeUnknown: false,
});

async function nullBucket() {
  await client.put("stored", 1, { bucket: null });
  assert.equal((await client.get("stored")).value, 1);
  assert.equal(await client.get("stored", { bucket: "null" }), undefined);
}

async function leases() {
  await client.put("a", 1, { expiresIn: 3000, session: null, timeout: Infinity });
  await client.put("parent", 1, { erasable: true });
  await client.put("child", 1, { bucket: "b", boundTo: "parent" });
  await client.erase("parent");
  assert.equal(await client.get("child", { bucket: "b" }), undefined);
  await until(async () => !(await client.get("a")));
  for (const [at, lease] of [() => ({ until: Date.now() + 500 }), () => ({ expiresIn: "0.5s" })].entries()) {
    // On a busy machine, the lease can end before the write returns.
    const writes = ["put", "set", "update"].map(async (method) => {
      const written = client[method]([method, at], method === "update" ? () => 1 : 1, lease());
      await written.catch(({ code }) => assert.equal(code, "LeaseEnded"));
      await until(async () => !(await client.get([method, at])));
    });
    await Promise.all(writes);
  }
}

async function deadlines() {
  const tooLate = (outcomeUnknown) => ({ code: "LeaseEnded", message: /key "late"/, outcomeUnknown });
  for (const until of [new Date(0), Date.now() - 1000]) {
    for (const method of ["put", "set", "update"]) {
      await assert.rejects(client[method]("late", method === "update" ? () => 1 : 1, { until }), tooLate(false));
    }
  }
  assert.equal(await client.get("late"), undefined);

  // The seats' clocks decide, and not the client's.
  const { now } = Date;
  const [past, future] = [now() - 1000, now() + LONG];
  try {
    Date.now = () => now() - 2 * LONG;
    await assert.rejects(client.put("late", 1, { until: past }), tooLate(false));
    Date.now = () => now() + 2 * LONG;
    assert.equal((await client.put("late", 1, { until: future })).won, true);
  } finally {
    Date.now = now;
  }
}

async function unknownOptions() {
  const [typo, election] = [{ typo: 1 }, client.election("e")];
  const calls = {
    ...{ put: [0, 1], get: [0], erase: [0], set: [0, 1], swap: [0, "0.0", 1], update: [0, tokenOf], expiry: [0] },
    ...{ keys: [""], erasePrefix: ["p"], watch: [0], watchPrefix: [""], lock: ["l"], campaign: [1], leader: [] },
    ...{ openSession: [], resumeSession: [""], renewSession: [""], endSession: [""], status: [], election: ["e"] },
  };
  for (const [method, args] of Object.entries(calls)) {
    const call = async () => (method in election ? election : client)[method](...args, typo, assert.fail);
    await assert.rejects(call, refusal(typo));
  }
  await assert.rejects(client.lock("l", assert.fail, typo), refusal(typo));
  for (const options of [typo, { typed: "yes" }]) assert.throws(() => connect(urls, options), refusal(options));
  await assert.rejects(client.barrier("b", 2), { code: "Unsupported", message: /barrier/ });
  assert.throws(() => client.session, { code: "Unsupported", message: /openSession/ });
}

async function invalidOptions() {
  const put = (options) => client.put("invalid", 1, options);
  const lock = (options) => client.lock("invalid", options, assert.fail);
  for (const [call, ...cases] of [
    [put, { ttl: LONG }, { expiresIn: "soon" }, { expiresIn: false }, { mutable: "true" }, { bucket: 7 }],
    [put, { erasable: false, mutable: true }, { boundToBucket: "b" }, { timeout: "1000" }],
    [put, { until: LONG }, { until: Math.floor(Date.now() / 1000) }, { until: new Date(NaN) }],
    [lock, { mode: "read" }, { ifAvailable: 1 }, { session: "mine" }, { ttl: 999 }, { ttl: 86_400_001 }],
    [lock, { steal: true, ifAvailable: true }, { steal: true, mode: "shared" }, { wait: 1, ifAvailable: true }],
    [(options) => client.keys("", options), { consistent: true, local: true }],
    [(options) => client.watch("k", options), { from: -1 }, { onQuorum: true }, { signal: false }],
  ]) {
    for (const options of cases) await assert.rejects(async () => call(options), refusal(options));
  }
  assert.equal(await client.get("invalid"), undefined);
}

async function undefinedArguments() {
  await client.set("kept", { n: 1 });
  for (const call of [
    () => client.update("kept", (old) => void old.n++),
    () => client.get(undefined),
    () => client.set(["user", undefined], 1),
    () => connect(urls[0], { typed: false }).set({ id: undefined }, 1),
    () => client.lock(undefined, assert.fail),
    () => client.endSession(undefined),
    async () => client.keys(7),
  ]) {
    await assert.rejects(call, { code: "InvalidArgument", outcomeUnknown: false });
  }
  assert.deepEqual((await client.get("kept")).value, { n: 1 });
}

async function listeners() {
  for (const stray of [new Event("click"), { timeout: 1 }]) {
    await (await client.election("stray").campaign(1)).release(stray);
    await client.election("stray").resign(stray);
    await (await client.openSession()).close(stray);
    await connect(urls).leave(stray);
    const expected = stray instanceof Event ? /^$/ : /options.timeout is ignored: release.*resign.*close.*leave/;
    assert.match(warnings.splice(0).join(), expected);
  }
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
  assert.deepEqual((await client.set("v", runInNewContext(source))).value, expected);
  assert.equal((await client.update("v", ([map]) => map.set("b", 2))).value.size, 2);

  const numbers = [0.1, 1.5, 1e-7, 5e-324, Number.MAX_SAFE_INTEGER, NaN, -0, 2 ** 60, 1e300, 5n, 2n ** 60n, 2n ** 70n];
  const all = [...expected, ...numbers, new Date(1), undefined, { $cbor: "00" }, "\x01".repeat(1_000_000)];
  for (const value of all) assert.deepEqual((await client.set("v", value)).value, value);
  const key = [Uint8Array.of(1), 2n ** 53n + 1n];
  await client.put(key, all, { bucket: "typed" });
  for (const iterator of [client.keys("", { bucket: "typed" }), client.watchPrefix("", { bucket: "typed" })]) {
    assert.deepEqual(await next(iterator), { key, value: all, generation: 0 });
    await iterator[Symbol.asyncDispose]();
  }

  // Readers of JSON see plain data.
  await client.set("json", { id: 1234567890123456789n, low: -(2n ** 63n), visits: 0 });
  await client.update("json", (old) => ({ ...old, visits: undefined }));
  const stored = await (await fetch(`${urls[0]}/v1/kv/json`)).text();
  assert.match(stored, /"value":{"id":1234567890123456789,"low":-9223372036854775808}/);

  await connect(urls[0], { typed: false }).put(new Date(0), new Date(1));
  assert.match(warnings.splice(0).join(), /ambiguous key/);
  assert.deepEqual((await client.get(new Date(0).toJSON())).value, new Date(1));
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
  await assert.rejects(client.get("none", { wait: true, timeout: 100 }), { code: "Timeout", message: /"none"/ });
  const silent = connect(await proxy("PUT", () => new Promise(() => {})));
  const unanswered = { code: "Timeout", message: /the key "t"/, outcomeUnknown: true };
  await assert.rejects(silent.put("t", 1, { timeout: 100 }), unanswered);
}

export async function options() {
  await nullBucket();
  for (const check of [leases, unknownOptions, names, values, locks, disposal, longWaits, timeouts]) await check();
  for (const check of [deadlines, invalidOptions, undefinedArguments, listeners]) await check();
  assert.deepEqual(warnings, []);
}
