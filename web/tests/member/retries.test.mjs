// What a member repeats by itself.

import assert from "node:assert/strict";
import files from "node:fs/promises";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { tabOf } from "../../pkg/member/cluster.js";
import { PaxosError, join } from "../../pkg/paxoskv.js";

const ALONE = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 };
const TIMED = { timeout: 600_000 };

async function open(t, options) {
  const cluster = await join("demo", { ...ALONE, ...options });
  t.after(() => cluster.leave());
  return cluster;
}

function refuse() {
  throw new PaxosError("Overloaded", "overloaded");
}

test("an update of just over a second finishes beside its client's endless updates", async (t) => {
  const cluster = await open(t);
  let [runs, isDone] = [0, false];
  const slow = () => (assert(++runs < 6, "it starves"), sleep(1200, 0));
  const rival = async () => {
    while (!isDone) await cluster.update("k", () => sleep(10, 1));
  };
  await Promise.all([cluster.update("k", slow).finally(() => (isDone = true)), rival()]);
});

test("Overloaded is retried only where that is safe", async (t) => {
  const cluster = await open(t);
  const [{ core }, own] = [tabOf(cluster).node, await cluster.session];
  const retried = {
    put: () => cluster.put("once", 1, TIMED),
    swap: () => cluster.set("k", 1).then(() => cluster.update("k", () => 2, TIMED)),
    keys: async () => (await cluster.keys("", TIMED).next()).value,
    eraseVersion: async () => cluster.erase("k", { ...TIMED, ifVersion: await cluster.get("k") }),
    session: () => cluster.openSession(TIMED),
    lock: () => cluster.lock("l", TIMED, () => true),
  };
  for (const [name, call] of Object.entries(retried)) {
    const { mock } = t.mock.method(core, name);
    mock.mockImplementationOnce(name === "keys" ? () => ({ next: refuse, free() {} }) : refuse);
    assert(await call(), name);
    assert.equal(mock.callCount(), 2, name);
  }
  for (const name of ["erase", "send"]) t.mock.method(core, name, refuse, { times: 1 });
  await assert.rejects(cluster.erase("k", TIMED), { code: "Overloaded" });
  await assert.rejects(cluster.send(own, 1, TIMED), { code: "Overloaded" });
});

test("a write-once put is not retried over links that may repeat it", async (t) => {
  const cluster = await open(t, { seat: 1, links() {} });
  t.mock.method(tabOf(cluster).node.core, "put", refuse, { times: 2 });
  await assert.rejects(cluster.put("k", 1, TIMED), { code: "Overloaded" });
  await cluster.set("k", 1, TIMED);
});

test("retries end with the timeout, the signal or the member", async (t) => {
  const cluster = await open(t);
  t.mock.method(tabOf(cluster).node.core, "get", refuse);
  await assert.rejects(cluster.get("k", { timeout: 150 }), { code: "Overloaded" });
  await assert.rejects(cluster.get("k", { ...TIMED, signal: AbortSignal.timeout(10) }), { name: "TimeoutError" });
  await Promise.all([assert.rejects(cluster.get("k", TIMED), { code: "Closed" }), cluster.leave()]);
});

test("the download of the WebAssembly is retried within a timeout", async (t) => {
  // The other tests have already loaded the build for tabs.
  const ws = await import("../../pkg/ws/paxoskv.js");
  const { readFile } = files;
  let downloads = 0;
  t.mock.method(files, "readFile", async (url, ...rest) => {
    if (String(url).endsWith(".wasm") && ++downloads < 3) throw new TypeError("fetch failed");
    return readFile(url, ...rest);
  });
  await assert.rejects(ws.join("demo", ALONE), { code: "Refused" });
  const cluster = await ws.join("demo", { ...ALONE, ...TIMED });
  t.after(() => cluster.leave());
  assert.equal(downloads, 3);
});
