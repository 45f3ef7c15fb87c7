// A node checks a caller's Web Lock before it links. These tests act while that check is under way.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** Runs in a page. Starts a seat's links, and a `peer` that opens links to it and decides when each check ends. */
async function start() {
  const [{ Links }, { acquire }] = await Promise.all(
    ["links", "web_locks"].map((name) => import(`/pkg/browser/${name}.js`)),
  );
  const id = "0".repeat(32);
  await acquire(`paxoskv/app/node/${id}`);
  const { signal } = new AbortController();
  const { lockName } = await Links.open({ cluster: "app", seat: 1, signal, connect: () => ({ close() {} }) });

  const [{ request }, { postMessage }] = [LockManager.prototype, BroadcastChannel.prototype];
  const peer = (globalThis.peer = { checks: [], accepted: [] });
  LockManager.prototype.request = function (name, options, callback) {
    const delayed = (lock) => new Promise((end) => peer.checks.push(end)).then(() => callback(lock));
    return request.call(this, name, options, options.ifAvailable ? delayed : callback);
  };
  BroadcastChannel.prototype.postMessage = function (message) {
    if (message === "1 up") peer.accepted.push(Number(this.name.at(-1)));
    postMessage.call(this, message);
  };
  peer.open = (link) => new BroadcastChannel(lockName).postMessage(`1 open ${id} observer ${String(link).repeat(32)}`);
  peer.endCheck = () => peer.checks.shift()();
}

async function call(t, links) {
  const page = await open(t, browser, await serve(t));
  await page.evaluate(start);
  await page.evaluate((links) => links.forEach(globalThis.peer.open), links);
  await until(() => page.evaluate((count) => globalThis.peer.checks.length === count, links.length));
  return page;
}

const accepted = (page) => page.evaluate(() => globalThis.peer.accepted);

test("a page that is frozen during a check links only when it resumes", async (t) => {
  const page = await call(t, [1]);
  await page.evaluate(() => (document.dispatchEvent(new Event("freeze")), globalThis.peer.endCheck()));
  assert.deepEqual(await accepted(page), []);
  await page.evaluate(() => document.dispatchEvent(new Event("resume")));
  assert.deepEqual(await accepted(page), [1]);
});

test("a later call does not overtake one that is being checked", async (t) => {
  const page = await call(t, [1, 2]);
  await page.evaluate(() => (globalThis.peer.endCheck(), globalThis.peer.open(3)));
  await until(() => page.evaluate(() => globalThis.peer.checks.length + globalThis.peer.accepted.length === 3));
  await page.evaluate(() => globalThis.peer.checks.forEach((end) => end()));
  assert.deepEqual(await accepted(page), [1, 2, 3]);
});
