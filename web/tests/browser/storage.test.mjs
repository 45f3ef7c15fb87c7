// No call waits for ever for an event of IndexedDB.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, TIMEOUT, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: large values can be read after the quota has refused one`, async (t) => {
    const origin = await serve(t);
    const page = await open(t, browser, origin, entry);
    await (await page.createCDPSession()).send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 3e6 });
    const refusal = await page.evaluate(async (defaultTimeout) => {
      const cluster = await globalThis.paxoskv.join("app", { defaultTimeout });
      const value = () => Array.from({ length: 2 }, () => crypto.getRandomValues(new Uint8Array(50_000)));
      let code;
      for (let key = 0; !code; key++) await cluster.put(key, value()).catch((error) => (code = error.code));
      // Chromium keeps such a value in a file, and sometimes delivers it after its transaction has completed.
      for (let read = 0; read < 100; read++) await cluster.get(0);
      return code;
    }, TIMEOUT);
    assert.equal(refusal, "Storage");
  });
}

/** Runs in a page. Makes five minutes pass at once for later writes, whose outcome is never reported. */
function swallowOutcomes() {
  const [{ setInterval }, { put }] = [globalThis, IDBObjectStore.prototype];
  globalThis.setInterval = (tick) => setInterval(() => globalThis.puts > 0 && tick(), 1);
  globalThis.puts = 0;
  IDBObjectStore.prototype.put = function (...given) {
    globalThis.puts += 1;
    this.transaction.addEventListener("complete", (event) => event.stopImmediatePropagation(), true);
    return put.apply(this, given);
  };
  globalThis.restore = () => void (globalThis.setInterval = setInterval);
}

test("lite: a write whose outcome is never reported fails, and is not repeated", async (t) => {
  const page = await open(t, browser, await serve(t), "lite");
  await page.evaluate(async () => void (globalThis.cluster = await globalThis.paxoskv.join("app")));
  await page.evaluate(swallowOutcomes);
  const outcome = await page.evaluate(async (timeout) => {
    const code = await globalThis.cluster.put("key", 1, { timeout }).catch((error) => error.code);
    globalThis.restore();
    // The connection that replaces the silent one may have timed out too.
    await globalThis.cluster.get("key").catch(() => {});
    return [code, globalThis.puts, (await globalThis.cluster.get("key")).value];
  }, TIMEOUT);
  assert.deepEqual(outcome, ["Storage", 1, 1]);
});

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: joining fails if a database never opens`, async (t) => {
    const page = await open(t, browser, await serve(t), entry);
    const code = await page.evaluate((timeout) => {
      const { setInterval } = globalThis;
      globalThis.setInterval = (tick) => setInterval(tick, 1);
      indexedDB.open = () => ({});
      return globalThis.paxoskv.join("app", { timeout }).catch((error) => error.code);
    }, TIMEOUT);
    assert.equal(code, "Storage");
  });
}

test("a leader that crashes right after joining is replaced without the grace", async (t) => {
  const origin = await serve(t);
  const [first, next] = [await open(t, browser, origin, "paxoskv"), await open(t, browser, origin, "paxoskv")];
  const lead = async (timeout) => {
    await (await globalThis.paxoskv.join("app")).election("e").campaign(0, { timeout });
  };
  await first.evaluate(() => {
    const { open } = IDBFactory.prototype;
    IDBFactory.prototype.open = function (name, version) {
      const request = open.call(this, name, version);
      const delay = (event) => (event.stopImmediatePropagation(), setTimeout(() => request.onsuccess(), 1_500));
      if (name.endsWith("/nodes")) request.addEventListener("success", delay);
      return request;
    };
  });
  const session = await first.createCDPSession();
  await first.evaluate(lead, TIMEOUT);
  const crashed = new Promise((resolve) => first.once("error", resolve));
  session.send("Page.crash").catch(() => {});
  await crashed;
  await next.evaluate(lead, TIMEOUT / 4);
});

test("a call fails while full storage keeps its member from joining again", async (t) => {
  const page = await open(t, browser, await serve(t), "paxoskv");
  const code = await page.evaluate(async (timeout) => {
    const cluster = await globalThis.paxoskv.join("app", { rejoin: true, clusterSize: 1 });
    IDBObjectStore.prototype.put = () => {
      throw new DOMException("no space", "QuotaExceededError");
    };
    for (const type of ["pagehide", "pageshow"]) dispatchEvent(new PageTransitionEvent(type));
    return cluster.get("key", { timeout }).catch((error) => error.code);
  }, TIMEOUT / 4);
  assert.equal(code, "Storage");
});

test("a leader that could not record its node at first is replaced without the grace", async (t) => {
  const origin = await serve(t);
  const [first, next] = [await open(t, browser, origin, "paxoskv"), await open(t, browser, origin, "paxoskv")];
  const lead = async (timeout) => {
    await (await globalThis.paxoskv.join("app")).election("e").campaign(0, { timeout });
  };
  await first.evaluate(() => {
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function (...given) {
      if (this.name !== "nodes") return put.apply(this, given);
      if (!globalThis.canWrite) throw new DOMException("the disk has failed", "UnknownError");
      this.transaction.addEventListener("complete", () => (globalThis.isRecorded = true));
      return put.apply(this, given);
    };
  });
  const session = await first.createCDPSession();
  await first.evaluate(lead, TIMEOUT);
  await first.evaluate(() => (globalThis.canWrite = true));
  await until(() => first.evaluate(() => globalThis.isRecorded));
  const crashed = new Promise((resolve) => first.once("error", resolve));
  session.send("Page.crash").catch(() => {});
  await crashed;
  await next.evaluate(lead, TIMEOUT / 4);
});

/** Runs in a page. Resolves to the distinct outcomes of many transactions in which another request follows a write. */
async function writeAndThen(method, timeout) {
  const { Database, isFull, result } = await import("/pkg/browser/database.js");
  const outcomes = new Set();
  for (let round = 0; round < 200 && !outcomes.has("no answer"); round += 1) {
    const database = await new Database("relaxed").open("full", 1);
    const work = ({ rows }, commit) => {
      const results = Promise.all([rows.put(1, 1), rows[method](1)].map(result));
      commit();
      return results;
    };
    const outcome = database.transact("readwrite", work).catch((error) => (isFull(error) ? "full" : error.message));
    const late = new Promise((resolve) => setTimeout(resolve, timeout, "no answer"));
    outcomes.add(await Promise.race([outcome, late]));
    database.close();
  }
  return [...outcomes];
}

for (const method of ["delete", "getAll"]) {
  test(`a transaction reports full storage if a ${method} follows its write`, async (t) => {
    const origin = await serve(t);
    const page = await open(t, browser, origin);
    await page.evaluate(async () => {
      const { Database } = await import("/pkg/browser/database.js");
      (await new Database().open("full", 1, (made) => made.createObjectStore("rows"))).close();
    });
    await (await page.createCDPSession()).send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 1 });
    assert.deepEqual(await page.evaluate(writeAndThen, method, TIMEOUT / 4), ["full"]);
  });
}
