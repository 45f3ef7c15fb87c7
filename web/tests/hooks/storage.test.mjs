// The option `storage`, with stores that work and stores that misbehave.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { checksum } from "../../pkg/glue.js";
import { sealsBy } from "../../pkg/storage/seal.js";
import { sealBatch, unsealLog } from "../../pkg/storage/sealed_log.js";
import { join } from "../../pkg/paxoskv.js";
import { fakeStorage } from "./fakes.mjs";

const open = (storage, options) => join("demo", { clusterSize: 1, storage, ...options });
const raise = (thrown) => () => {
  throw thrown;
};

async function using(storage, work) {
  const cluster = await open(storage);
  return work(cluster).finally(() => cluster.leave());
}

/** Writes enough to cause a compaction. */
async function churn(cluster) {
  for (let byte = 0; byte < 12; byte++) await cluster.set("large", new Uint8Array(1e6).fill(byte));
}

/** A storage hook whose `faults` can be changed while it is in use. */
function faulty() {
  const faults = {};
  const method = (store, name) => [name, (...given) => (faults[name]?.(store) ?? store[name])(...given)];
  const storage = fakeStorage((store) => Object.fromEntries(["open", "read", "write"].map((n) => method(store, n))));
  return { storage, faults };
}

const keeps = (storage) => using(storage, async (cluster) => assert.equal((await cluster.get("k")).value, 1));

test("keys survive a compaction and a restart in a store that transfers and splits its buffers", async () => {
  let compactions = 0;
  const storage = fakeStorage(({ write, read }) => ({
    read: () => read().flatMap((entry) => [entry.subarray(0, 3), Buffer.from(entry.subarray(3))]),
    write(entries, replace) {
      compactions += replace;
      write(entries.splice(0).map((entry) => structuredClone(entry, { transfer: [entry.buffer] })), replace);
    },
  }));
  await using(storage, (cluster) => cluster.put("k", 1).then(() => churn(cluster)));
  assert.ok(compactions > 0);
  await keeps(storage);
});

test("the format is stable, and any change to a log is refused", async () => {
  await using(fakeStorage(), async () => {});
  const [seals, entries] = [sealsBy(checksum), [Uint8Array.of(0xaa), Uint8Array.of(0xbb, 0xcc)]];
  const log = Buffer.concat(sealBatch(seals, 7, 0, entries));
  const golden = ["01000900000007000000000000008417feac39f36e55aa", "01010a000000070000000000000039d773521dbcc74abbcc"];
  assert.equal(log.toString("hex"), golden.join(""));
  assert.deepEqual(unsealLog(seals, [log]), { entries, opening: 7 });
  for (let at = 0; at < log.length; at++) {
    assert.throws(() => unsealLog(seals, [log.with(at, log[at] ^ 1)]), /damaged/);
    if (at > 0) assert.throws(() => unsealLog(seals, [log.subarray(0, at)]), /damaged/);
  }
});

test("join reports a hook that fails or returns no store", async () => {
  const cause = new Error("no disk");
  await assert.rejects(open(raise(cause)), { code: "Storage", message: /no disk/, cause });
  for (const store of [undefined, null, 5, {}, { open() {}, read() {}, write() {}, close: 1 }]) {
    await assert.rejects(open(() => store), { code: "Storage", message: /must return \{ open/ });
  }
});

test("join refuses a store that returns wrong data, and leaves it intact", async () => {
  const { storage, faults } = faulty();
  await using(storage, (cluster) => cluster.put("k", 1));
  await using(storage, (cluster) => cluster.put("l", 2));
  for (const [method, change, message] of [
    ...[undefined, 0, 2.5, "2", NaN, 2n].map((wrong) => ["open", () => wrong, /positive integer/]),
    ...[1, 2].map((reused) => ["open", () => reused, /but opening 2 wrote the log/]),
    ["read", () => undefined, /must return an array/],
    ["read", () => Array(1), /Uint8Array, but returned Undefined/],
    ["read", (log) => log.map(({ buffer }) => buffer), /Uint8Array, but returned ArrayBuffer/],
    ["read", (log) => log.toReversed(), /out of order/],
    ["read", (log) => log.toSpliced(1, 1), /out of order/],
    ["read", (log) => [...log, log[0]], /out of order/],
  ]) {
    faults[method] = (store) => () => change(store[method]());
    await assert.rejects(using(storage, async () => {}), { code: "Storage", message });
    delete faults[method];
  }
  await keeps(storage);
});

test("a put whose write fails in any way is not acknowledged", async () => {
  const thrown = [undefined, null, "full", Symbol(), { message: 5 }, Object.create(null), Uint8Array.of(1)];
  for (const fault of [
    ...thrown.flatMap((value) => [() => raise(value), () => () => Promise.reject(value)]),
    ...[false, new Error("full"), { readyState: "pending" }].map((result) => () => () => result),
    ({ fail }) => () => fail(new Error("full")),
  ]) {
    const { storage, faults } = faulty();
    await using(storage, async (cluster) => {
      await cluster.put("k", 1);
      faults.write = fault;
      await assert.rejects(cluster.put("l", 2), { code: "Storage" });
      assert.equal((await cluster.closed).code, "Storage");
    });
    delete faults.write;
    await keeps(storage);
  }
});

test("a put waits for its write", async () => {
  const { storage, faults } = faulty();
  await using(storage, async (cluster) => {
    await cluster.put("k", 1);
    faults.write = ({ write }) => (...batch) => put.catch(() => write(...batch));
    const put = cluster.put("l", 2, { timeout: 100 });
    await assert.rejects(put, { code: "Timeout" });
  });
});

test("a stale read is not compacted into the log", async () => {
  const { storage, faults } = faulty();
  await using(storage, async (cluster) => {
    await cluster.put("k", 1);
    faults.read = ({ read }) => () => read().slice(0, -1);
    await assert.rejects(churn(cluster), { code: "Storage", message: /read\(\) returned \d+ bytes, but/ });
  });
  delete faults.read;
  await keeps(storage);
});

test("a second join takes the store over", async () => {
  const storage = fakeStorage();
  await using(storage, async (first) => {
    await first.put("k", 1);
    await keeps(storage);
    await assert.rejects(first.put("l", 2), { code: "Storage", message: /opened again/ });
  });
});

test("a store may call the cluster synchronously", async () => {
  const { storage, faults } = faulty();
  await using(storage, async (cluster) => {
    let inner;
    faults.write = () => void (inner ??= cluster.put("inner", 2));
    await cluster.put("k", 1);
    assert.equal((await inner).won, true);
  });
});

test("leave waits for close, whose failure is a warning", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  await using(fakeStorage(() => ({ close: () => sleep(20).then(raise("stuck")) })), (cluster) => cluster.put("k", 1));
  assert.deepEqual(warn.mock.calls.map((call) => call.arguments[0]), ["paxoskv: options.storage: close failed: stuck"]);
});

for (const [slow, expected] of [["hook", ["hook"]], ["open", ["hook", "open"]], ["read", ["hook", "open", "read"]]]) {
  test(`a join that is aborted during ${slow} closes the store afterwards`, async () => {
    const [finished, abort] = [[], new AbortController()];
    const step = (name, result) => async () => {
      if (name === slow) await sleep(20, abort.abort(new Error("enough")));
      finished.push(name);
      return result;
    };
    const store = { open: step("open", 1), read: step("read", []), write: step("write") };
    const closed = new Promise((resolve) => (store.close = () => resolve([...finished])));
    await assert.rejects(open(step("hook", store), { signal: abort.signal }), /enough/);
    assert.deepEqual(await closed, expected);
  });
}
