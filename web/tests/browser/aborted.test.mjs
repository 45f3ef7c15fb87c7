// Races between IndexedDB and a logout or freeze, which the random test meets only rarely.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, TIMEOUT, launch, open, serve } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: a page that a logout cuts off from IndexedDB closes, and says why`, async (t) => {
    const page = await open(t, browser, await serve(t), entry);
    const code = await page.evaluate(async (timeout) => {
      const cluster = await globalThis.paxoskv.join("app", { rejoin: true });
      indexedDB.open = () => ({});
      indexedDB.databases = () => new Promise(() => {});
      await fetch("/logout");
      return (await Promise.race([cluster.closed, new Promise((late) => setTimeout(late, timeout))]))?.code;
    }, TIMEOUT);
    assert.equal(code, "Outdated");
  });
}

test("lite: a campaign whose write a logout aborts starts again", async (t) => {
  const page = await open(t, browser, await serve(t), "lite");
  const token = await page.evaluate(async (timeout) => {
    const cluster = await globalThis.paxoskv.join("app", { rejoin: true });
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function () {
      IDBObjectStore.prototype.put = put;
      // Keeps the transaction open until the browser aborts it.
      this.transaction.commit = () => {};
      const read = () => (this.get(0).onsuccess = read);
      read();
      fetch("/logout");
    };
    return (await cluster.election("leader").campaign(null, { timeout })).fencingToken;
  }, TIMEOUT);
  assert.equal(token, 0);
});

test("lite: freezing tolerates a transaction that has just been aborted", async (t) => {
  const page = await open(t, browser, await serve(t), "lite");
  const errors = [];
  page.on("pageerror", (error) => errors.push(error));
  await page.evaluate(async () => {
    const cluster = await globalThis.paxoskv.join("app");
    const { get } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.get = function (key) {
      IDBObjectStore.prototype.get = get;
      queueMicrotask(() => {
        this.transaction.abort();
        for (const type of ["freeze", "resume"]) document.dispatchEvent(new Event(type));
      });
      return get.call(this, key);
    };
    await cluster.put("key", 1);
  });
  assert.deepEqual(errors, []);
});

/** Runs in a page. The next connection that is used behaves as one that Chromium has dropped. */
function dropNextConnection() {
  const { transaction } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function () {
    IDBDatabase.prototype.transaction = transaction;
    const store = { get: () => ({}) };
    this.transaction = () => Object.assign(new EventTarget(), { objectStore: () => store, commit() {}, abort() {} });
    return this.transaction();
  };
}

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: a connection that is dropped without an event is replaced`, async (t) => {
    const page = await open(t, browser, await serve(t), entry);
    await page.evaluate(dropNextConnection);
    const isWon = await page.evaluate(async (timeout) => {
      const cluster = await globalThis.paxoskv.join("app", { timeout, defaultTimeout: timeout });
      await cluster.get("key").catch(() => {});
      return (await cluster.put("key", 1)).won;
    }, TIMEOUT);
    assert.ok(isWon);
  });
}

test("paxoskv: a member joins again if its Web Locks are replaced while it joins", async (t) => {
  const page = await open(t, browser, await serve(t), "paxoskv");
  const isWon = await page.evaluate(async (defaultTimeout) => {
    const { promise: cleared, resolve: onCleared } = Promise.withResolvers();
    const cluster = await globalThis.paxoskv.join("app", { rejoin: true, defaultTimeout, onCleared });
    await Promise.all([cleared, fetch("/logout")]);
    await cluster.get("key");
    const lender = document.querySelector("iframe");
    const { locks } = lender.contentWindow.navigator;
    const request = locks.request.bind(locks);
    const interrupt = () => new Promise(() => setTimeout(() => lender.remove()));
    locks.request = (name, ...rest) => (name.endsWith("/locks/queue") ? interrupt() : request(name, ...rest));
    dispatchEvent(new Event("pagehide"));
    dispatchEvent(new Event("pageshow"));
    return (await cluster.put("key", 1)).won;
  }, TIMEOUT);
  assert.ok(isWon);
});

test("paxoskv: joins and writes go on while another tab blocks the reserve", async (t) => {
  const page = await open(t, browser, await serve(t), "paxoskv");
  const isWon = await page.evaluate(async (timeout) => {
    // Like a frozen tab's, this connection ignores `versionchange`.
    globalThis.blocker = indexedDB.open("paxoskv/app/reserve");
    indexedDB.deleteDatabase("paxoskv/app/reserve");
    const cluster = await globalThis.paxoskv.join("app", { timeout });
    return (await cluster.put("key", 1, { timeout })).won;
  }, TIMEOUT);
  assert.ok(isWon);
});
