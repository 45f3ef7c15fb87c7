// After `Clear-Site-Data`, Chromium gives new pages other Web Locks than old ones: see `docs/internals/web-locks.md`.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, TIMEOUT, freeze, launch, load, open, serve, until } from "./setup.mjs";

const browser = await launch({ protocolTimeout: TIMEOUT });
after(() => browser.close());

const POLICY = "default-src 'self' 'wasm-unsafe-eval'; frame-src 'none'; worker-src 'none'";
const STRICT = `<!doctype html><meta http-equiv="Content-Security-Policy" content="${POLICY}"><body>`;

/** Runs in a page or worker. Joins, serves an election, and keeps `state` up to date. */
async function enter(options = { rejoin: true }) {
  const state = (globalThis.state = { leads: false, clearings: 0 });
  const onCleared = options.rejoin && (() => (state.clearings += 1));
  const cluster = await globalThis.paxoskv.join("app", { ...options, ...(onCleared && { onCleared }) });
  globalThis.cluster = cluster;
  cluster.closed.then(({ code, dataCleared }) => (state.closed = dataCleared ? "dataCleared" : code));
  const onLead = ({ signal }) => {
    state.leads = true;
    signal.addEventListener("abort", () => (state.leads = false));
  };
  cluster.election("leader").serve(() => "pong", { onLead });
}

const stateOf = (realm) => realm.evaluate(() => globalThis.state);

async function logOut(t, origin, entry) {
  const page = await open(t, browser, `${origin}/logout`);
  await page.goto(origin);
  await load(page, entry);
  return page;
}

/** Checks that two members exclude each other, in both directions, and have one leader. */
async function agree(one, other) {
  for (const [holder, rival] of [[one, other], [other, one]]) {
    await holder.evaluate(() => new Promise((held) => {
      const hold = () => new Promise((end) => held(void (globalThis.end = end)));
      globalThis.holding = globalThis.cluster.lock("job", hold);
    }));
    assert.equal(await rival.evaluate(() => globalThis.cluster.lock("job", { ifAvailable: true }, Boolean)), false);
    await holder.evaluate(() => (globalThis.end(), globalThis.holding));
    const answer = await rival.evaluate(() => globalThis.cluster.election("leader").call(0, { retry: true }));
    assert.equal(answer.value, "pong");
  }
  const states = [await stateOf(one), await stateOf(other)];
  assert.deepEqual(states.map(({ closed }) => closed), [undefined, undefined]);
  assert.ok(!states.every(({ leads }) => leads));
}

const hasRejoined = (realm, times = 1) => until(async () => (await stateOf(realm)).clearings >= times);

/** Starts a worker that has the entry as `paxoskv`. The result has `evaluate`, as a page does. */
async function startWorker(page, kind) {
  await page.evaluate((kind) => {
    const worker = new globalThis[kind]("/worker.js", { type: "module" });
    globalThis.port = worker.port ?? worker;
  }, kind);
  const ask = (code) => new Promise((resolve, reject) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data: [value, error] }) => (error ? reject(new Error(error)) : resolve(value));
    globalThis.port.postMessage(code, [port2]);
  });
  return { evaluate: (work) => page.evaluate(ask, `(${work})()`) };
}

const workerFor = (entry) => `
  import * as paxoskv from "/pkg/${ENTRIES[entry]}";
  globalThis.paxoskv = paxoskv;
  globalThis.onmessage = ({ data, ports: [port] }) => Promise.resolve((0, eval)(data))
    .then((value) => port.postMessage([value]), (error) => port.postMessage([, String(error)]));
  globalThis.onconnect = ({ ports: [port] }) => (port.onmessage = onmessage);`;

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: a page that forbids frames rejoins alone, and agrees with later pages`, async (t) => {
    const origin = await serve(t, { "/strict": STRICT });
    const older = await open(t, browser, `${origin}/strict`, entry);
    await older.evaluate(enter);
    await until(() => older.evaluate(() => document.querySelectorAll("iframe").length === 0));
    for (const times of [1, 2]) {
      const newer = await logOut(t, origin, entry);
      await hasRejoined(older, times);
      await until(async () => (await stateOf(older)).leads);
      await newer.evaluate(enter);
      await agree(older, newer);
      await newer.close();
    }
  });

  test(`${entry}: a page that used a Web Lock before a logout joins after it`, async (t) => {
    const origin = await serve(t);
    const older = await open(t, browser, origin, entry);
    await older.evaluate(() => navigator.locks.request("own", () => {}));
    const newer = await logOut(t, origin, entry);
    await newer.evaluate(enter);
    await older.evaluate(enter);
    await agree(older, newer);

    const hasStopped = await older.evaluate(() => globalThis.cluster.lock("job", ({ signal }) => {
      document.querySelector("html > iframe").remove();
      return (globalThis.wasAborted = signal.aborted);
    }).catch(() => globalThis.wasAborted));
    assert.ok(hasStopped, "removing the frame ends its locks at once");
    await agree(older, newer);
    assert.equal((await stateOf(older)).clearings, 0);
  });

  test(`${entry}: a leader stops before it has found out that its data is gone`, async (t) => {
    const origin = await serve(t);
    const older = await open(t, browser, origin, entry);
    await older.evaluate(enter);
    await until(async () => (await stateOf(older)).leads);
    // Its attempts to reconnect get no answer.
    await older.evaluate(() => void (IDBFactory.prototype.open = () => ({})));
    await logOut(t, origin, entry);
    await until(async () => !(await stateOf(older)).leads);
    assert.equal((await stateOf(older)).clearings, 0);
  });

  test(`${entry}: a page that removes each new frame does not join with its old Web Locks`, async (t) => {
    const origin = await serve(t);
    const older = await open(t, browser, origin, entry);
    await older.evaluate(async () => {
      await navigator.locks.request("own", () => {});
      const remove = () => document.querySelector("html > iframe")?.remove();
      new MutationObserver(remove).observe(document.documentElement, { childList: true });
    });
    await logOut(t, origin, entry);
    assert.equal(await older.evaluate(() => globalThis.paxoskv.join("app").catch(({ code }) => code)), "Storage");
  });

  for (const joinsFirst of [true, false]) {
    const order = joinsFirst ? "before" : "after";
    test(`${entry}: a shared worker with old Web Locks that joins ${order} a page cannot stay beside it`, async (t) => {
      const origin = await serve(t, { "/worker.js": workerFor(entry) });
      const shared = await startWorker(await open(t, browser, origin), "SharedWorker");
      await shared.evaluate(() => navigator.locks.request("own", () => {}));
      const newer = await logOut(t, origin, entry);
      const reasons = [];
      const keep = (reason) => reasons.push(reason.message ?? reason);
      for (const realm of joinsFirst ? [shared, newer] : [newer, shared]) {
        const closed = () => realm.evaluate(() => globalThis.cluster.closed.then(({ message }) => message));
        await realm.evaluate(enter).then(() => void closed().then(keep, keep), keep);
      }
      // With seats, either may also lose its stores to the other first.
      assert.match(await until(() => reasons[0]), /restart this worker|has taken this store over/);
    });
  }

  test(`${entry}: pages that were frozen or cached during a logout agree with a new one`, async (t) => {
    const origin = await serve(t);
    const [frozen, cached] = [await open(t, browser, origin, entry), await open(t, browser, origin, entry)];
    for (const page of [frozen, cached]) await page.evaluate(enter);
    await cached.goto(`${origin}/elsewhere`);
    await freeze(frozen);
    const newer = await logOut(t, origin, entry);
    await newer.evaluate(enter);
    await freeze(frozen, false);
    await hasRejoined(frozen);
    await agree(frozen, newer);
    await frozen.close();

    // In a task of its own, so that the page answers before it is replaced.
    await cached.evaluate(() => void setTimeout(() => history.back()));
    await until(() => cached.evaluate(() => location.pathname === "/").catch(() => false));
    // The browser may have dropped the page from its cache.
    if (await stateOf(cached)) await hasRejoined(cached);
    else await load(cached, entry).then(() => cached.evaluate(enter));
    await agree(cached, newer);
  });

  test(`${entry}: a dedicated worker rejoins, and a shared one that cannot is outdated`, async (t) => {
    const origin = await serve(t, { "/worker.js": workerFor(entry) });
    const dedicated = await startWorker(await open(t, browser, origin), "Worker");
    const shared = await startWorker(await open(t, browser, origin), "SharedWorker");
    for (const worker of [dedicated, shared]) await worker.evaluate(enter);
    const newer = await logOut(t, origin, entry);
    await newer.evaluate(enter);
    assert.equal(await until(async () => (await stateOf(shared)).closed), "Outdated");
    await hasRejoined(dedicated);
    await agree(dedicated, newer);
  });
}

test("a tab with seats in memory leaves when a page from after a logout joins", async (t) => {
  const origin = await serve(t);
  const older = await open(t, browser, origin, "paxoskv");
  await older.evaluate(enter, { memory: true, clusterSize: 1 });
  const newer = await logOut(t, origin, "paxoskv");
  await newer.evaluate(enter, { memory: true, clusterSize: 1 });
  assert.equal(await until(async () => (await stateOf(older)).closed), "dataCleared");
  await until(async () => (await stateOf(newer)).leads);
  await older.evaluate(enter, { memory: true, clusterSize: 1 });
  await agree(older, newer);
});

/** Runs in a page. It then neither notices that a linked node's lock is free, nor tells others to check their locks. */
function missClearing() {
  const [{ request }, { postMessage }] = [LockManager.prototype, BroadcastChannel.prototype];
  LockManager.prototype.request = function (name, options, callback) {
    const isWatch = name.includes("/node/") && options.mode === "shared" && !options.ifAvailable;
    return isWatch ? new Promise(() => {}) : request.call(this, name, options, callback);
  };
  BroadcastChannel.prototype.postMessage = function (message) {
    if (this.name !== "paxoskv-locks") postMessage.call(this, message);
  };
}

test("a page from after a logout does not link to a seat that has not noticed it yet", async (t) => {
  const origin = await serve(t);
  const older = await open(t, browser, origin, "paxoskv");
  await older.evaluate(missClearing);
  await older.evaluate(enter, { memory: true, clusterSize: 1 });
  await older.evaluate(() => globalThis.cluster.put("user", "anna"));
  const newer = await logOut(t, origin, "paxoskv");
  await newer.evaluate(missClearing);
  await newer.evaluate(enter, { memory: true, clusterSize: 1 });
  // A link comes up in a few turns of both pages.
  for (let turn = 0; turn < 10; turn += 1) {
    await older.evaluate(() => navigator.locks.query());
    assert.equal(await newer.evaluate(async () => (await globalThis.cluster.put("user", "ben")).value), "ben");
  }
});
