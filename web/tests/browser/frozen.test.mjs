// A tab that is frozen at a bad moment does not hold up the others.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, TIMEOUT, freeze, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** Opens a tab that has joined. Its links never time out, so a test cannot pass by waiting for that. */
async function member(t, origin, options = {}) {
  const page = await open(t, browser, origin, "paxoskv");
  const join = async (options) => void (globalThis.cluster = await globalThis.paxoskv.join("app", options));
  await page.evaluate(join, { peerTimeout: TIMEOUT, defaultTimeout: TIMEOUT / 4, ...options });
  return page;
}

test("a call fails with leaderLost if the leader is frozen before it answers", async (t) => {
  const origin = await serve(t);
  // The request must pass through a seat of another tab, since the leader's own seats stop.
  const [caller, leader] = [await member(t, origin), await member(t, origin, { seat: [] })];
  await leader.evaluate(() => {
    const handle = (request) => (request === "quick" ? "answer" : new Promise(() => (globalThis.isBusy = true)));
    globalThis.cluster.election("e").serve(handle, { concurrent: true });
  });
  const call = (request) => globalThis.cluster.election("e").call(request, { timeout: 15_000 })
    .then(({ value }) => value, ({ leaderLost }) => ({ leaderLost }));
  const outcome = caller.evaluate(call, "slow");
  await until(() => leader.evaluate(() => globalThis.isBusy));
  await freeze(leader);
  assert.deepEqual(await outcome, { leaderLost: true });
  await freeze(leader, false);
  assert.equal(await caller.evaluate(call, "quick"), "answer");
});

/** Runs in a page. Joins, and prolongs the creation of each database until the page has been frozen. */
function joinSlowly() {
  const slowDown = ({ IDBFactory: { prototype } }) => {
    const { open } = prototype;
    prototype.open = function (...given) {
      const request = open.apply(this, given);
      request.addEventListener("upgradeneeded", () => {
        const store = request.result.createObjectStore("slow");
        const spin = () => globalThis.isSlow && (store.count().onsuccess = spin);
        globalThis.isCreating = Boolean(spin());
      });
      return request;
    };
  };
  const { appendChild } = document.head;
  document.head.appendChild = (frame) => (appendChild.call(document.head, frame), slowDown(frame.contentWindow), frame);
  slowDown(globalThis);
  globalThis.isSlow = true;
  document.addEventListener("resume", () => (globalThis.isSlow = false));
  globalThis.joining = globalThis.paxoskv.join("app");
}

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: a tab joins while another is frozen in the creation of a database`, async (t) => {
    const origin = await serve(t);
    const [other, frozen] = [await open(t, browser, origin, entry), await open(t, browser, origin, entry)];
    await frozen.evaluate(joinSlowly);
    await until(() => frozen.evaluate(() => globalThis.isCreating));
    await freeze(frozen);
    await other.evaluate(async (timeout) => {
      await (await globalThis.paxoskv.join("app", { timeout })).put("key", 1, { timeout });
    }, TIMEOUT / 4);
    await freeze(frozen, false);
    assert.equal(await frozen.evaluate(async () => (await (await globalThis.joining).get("key")).value), 1);
  });
}

for (const [database, name] of Object.entries({ "the site's database": "site", "a seat's store": "1" })) {
  test(`a tab that has woken leaves although ${database} does not open`, async (t) => {
    const page = await member(t, await serve(t));
    await page.evaluate((name) => {
      const { open } = IDBFactory.prototype;
      IDBFactory.prototype.open = function (...given) {
        return given[0] === `paxoskv/app/${name}` ? (globalThis.swallowed = {}) : open.apply(this, given);
      };
    }, name);
    await freeze(page);
    await freeze(page, false);
    const holdsSeat = async () => (await navigator.locks.query()).held.some(({ name }) => name.includes("/seat/"));
    await until(async () => (await page.evaluate(holdsSeat)) && page.evaluate(() => globalThis.swallowed));
    await page.evaluate(() => {
      // The check of the site's data gives up after 5 s, which this clock does not reach before the test times out.
      const now = performance.now.bind(performance);
      const start = now();
      performance.now = () => start + (now() - start) / 30;
      globalThis.cluster.leave().then(() => (globalThis.hasLeft = true));
    });
    await until(() => page.evaluate(() => globalThis.hasLeft));
  });
}

test("a tab joins after a freeze has interrupted the compilation of its WebAssembly", async (t) => {
  const page = await open(t, browser, await serve(t), "paxoskv");
  await page.evaluate((timeout) => {
    const { compileStreaming, instantiateStreaming } = WebAssembly;
    WebAssembly.compileStreaming = WebAssembly.instantiateStreaming = () => {
      Object.assign(WebAssembly, { compileStreaming, instantiateStreaming });
      return (globalThis.swallowed = new Promise(() => {}));
    };
    globalThis.joining = globalThis.paxoskv.join("app", { timeout });
  }, TIMEOUT / 4);
  await until(() => page.evaluate(() => Boolean(globalThis.swallowed)));
  await freeze(page);
  await freeze(page, false);
  await page.evaluate(async () => void (await globalThis.joining));
});
