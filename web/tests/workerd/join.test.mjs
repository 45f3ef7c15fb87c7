// `join` in a Worker.

import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { Probe, thirdVote, threeObjects } from "./probe.mjs";
import { eventually, killAll } from "./runtime.mjs";

afterEach(killAll);

const CLUSTERS = [thirdVote, threeObjects];

/** Returns the most WebAssembly memory that a request saw. */
async function fiftyAtOnce(probe) {
  const results = await Promise.all(Array.from({ length: 50 }, (_, own) => probe.do("overlap", own, 50)));
  const winners = results.flatMap(({ won }, own) => (won ? [own] : []));
  assert.deepEqual([...new Set(results.map(({ value }) => value))], winners);
  assert.doesNotMatch(probe.log, /of a different|RuntimeError|in promise|console warning|paxoskv: options/);
  return Math.max(...results.map(({ memory }) => memory));
}

/** A client disconnects while the Worker is waiting for a key. */
async function disconnect(probe, round) {
  const client = new AbortController();
  const request = fetch(`${probe.url}/wait`, { method: "POST", body: `[${round}]`, signal: client.signal });
  await probe.do("call", "get", `waiting-${round}`, { wait: true });
  client.abort();
  await assert.rejects(request, { name: "AbortError" });
  await probe.do("call", "put", round, 1);
}

for (const start of CLUSTERS) {
  for (const date of ["2025-01-01", "2025-09-01", "2026-06-01", "2026-12-01"]) {
    for (const flag of ["no_nodejs_compat", "nodejs_compat"]) {
      test(`${start.name}: 50 concurrent requests agree under ${date} with ${flag}`, async () => {
        const { probe } = await start({ date, flags: [flag] });
        await fiftyAtOnce(probe);
        assert.equal(await probe.do("lock"), 0);
      });
    }
  }

  test(`${start.name}: instances fit in memory and are freed after leave, a disconnect or a reset`, async (t) => {
    // Code that V8 has optimised retains the instances that it was compiled for, and their number depends on timing.
    const { probe } = await start({ v8Flags: ["--no-opt", "--no-maglev"] });
    const seats = (await probe.do("collect")).length;
    const memory = await fiftyAtOnce(probe);
    t.diagnostic(`${memory} bytes of WebAssembly memory`);
    assert(memory > 0 && memory < 32e6, String(memory));
    for (let round = 0; round < 12; round++) {
      await disconnect(probe, round);
      await assert.rejects(probe.seat(3, "reset"), /reset/);
      await probe.reaches(3, "voting");
    }
    // The engine's caches can retain an instance or two. A leak would retain one from each round.
    await eventually(async () => assert((await probe.do("collect")).length < seats + 6));
    t.diagnostic(`${(await probe.do("collect")).length - seats} instances are retained`);
  });

  test(`${start.name}: works with a clock that advances only on I/O`, async () => {
    const { probe } = await start({ env: { FROZEN: true } });
    await fiftyAtOnce(probe);
    await assert.rejects(probe.do("call", "get", "absent", { wait: true, timeout: 200 }), /Timeout|NoQuorum/);
    await probe.do("call", "put", "brief", 1, { expiresIn: 1000 });
    const token = await eventually(() => probe.do("detach", 1000));
    assert((await probe.do("lock")) > token);
    await eventually(async () => assert.equal(await probe.do("call", "get", "brief"), null));
  });
}

test("with that clock, a holder that computes past its TTL finds out only after I/O", async () => {
  const { probe } = await thirdVote({ env: { FROZEN: true } });
  assert.deepEqual(await probe.do("compute", 2000), { elapsed: 0, aborted: false, code: "LeaseEnded" });
});

test("the small stack has room to spare, even for deeply nested keys", async (t) => {
  const { probe } = await thirdVote();
  const nested = JSON.parse(`${'{"a":'.repeat(63)}1${"}".repeat(63)}`);
  assert.deepEqual((await probe.seat(3, "call", "set", nested, nested)).value, nested);
  await probe.do("detach", 60_000);
  const used = await probe.do("stackUsed");
  t.diagnostic(`${used} bytes of stack`);
  assert(used > 0 && used < 64 << 10, String(used));
});

test("frames arrive intact from wrangler's older workerd, whose send does not copy them", async () => {
  const { probe } = await thirdVote({ date: "2026-01-01", installedIn: "../../examples/workers/" });
  await fiftyAtOnce(probe);
});

test("a cluster cannot be shared among requests", async () => {
  const { probe } = await threeObjects({ date: "2025-01-01" });
  assert.match(await probe.do("inGlobalScope"), /call join in each/);
  assert.equal((await probe.do("cached")).won, true);
  for (const action of ["cached", "leaveCached", "drainCached", "followCached"]) {
    await assert.rejects(probe.do(action), /Refused: .*call join in each/, action);
  }
});

test("a drain lets a holder finish", async () => {
  const { probe } = await threeObjects();
  assert.deepEqual(await probe.do("drain"), ["Closed", ["door"]]);
  assert.equal(await probe.do("lock"), 1);
});

test("defaultTimeout ends the calls of a Worker and of a seat that have no quorum", async () => {
  const probe = await new Probe({ objects: true, defaultTimeout: 50 }).start();
  await probe.seat(1, "start", 1);
  await assert.rejects(probe.do("call", "put", "k", 1), /no quorum|timed out/);
  await assert.rejects(probe.seat(1, "call", "get", "k"), /no quorum|timed out/);
  await assert.rejects(probe.do("backup"), /no quorum|timed out/);
});

test("members that never leave cause one warning", async () => {
  const probe = await new Probe({}).start();
  for (const [count, leaves, warnings] of [[110, true, 0], [120, false, 1]]) {
    await probe.do("joinMany", count, leaves);
    await eventually(() => assert.match(probe.log, RegExp(`joined ${count} times`)));
    assert.equal([...probe.log.matchAll(/have not left/g)].length, warnings);
  }
});

test("options that cannot work are refused with a PaxosError", async () => {
  const probe = await new Probe({ objects: true }).start();
  const refused = { data: "d", transport: "tabs", memory: true, persist: true, libp2p: "/", ticket: "t", spare: true };
  for (const [name, value] of Object.entries({ ...refused, seat: 1, maxValue: 32 << 20, misspelt: 1 })) {
    const options = { objects: true, [name]: value };
    await assert.rejects(probe.do("join", options), RegExp(`InvalidArgument: options.${name}:`));
  }
  await assert.rejects(probe.do("join", {}), /InvalidArgument: .*expected `ws`/);
  await assert.rejects(probe.do("join", { objects: null }), /InvalidArgument: .*expected the binding/);
  await assert.rejects(probe.do("join", { objects: true, secret: "s" }), /InvalidArgument: .*cannot be used/);
  await eventually(() => assert.rejects(probe.do("call", "get", "k", { timeout: 200 }), /NoQuorum: .*seat is stopped/));
});

test("paxoskv/ws names paxoskv/workerd", async () => {
  const { probe } = await thirdVote({ date: "2025-01-01" });
  await assert.rejects(probe.do("wsEntry"), /Refused: .*"paxoskv\/workerd"/);
});
