// In lite, waiters free a lock that was granted to a frozen page, and take none from a page that runs.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { freeze, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** The Web Lock behind `lock("job")`. */
const JOB = "paxoskv-lite/app/lock/job";

/** Opens tabs that have joined. */
async function tabs(t, count) {
  const [origin, pages] = [await serve(t), []];
  while (pages.length < count) {
    pages.push(await open(t, browser, origin, "lite"));
    await pages.at(-1).evaluate(async () => void (globalThis.cluster = await globalThis.paxoskv.join("app")));
  }
  return pages;
}

/** Runs `request` in a page, and waits until the browser lists this many more requests for the lock. */
async function enqueue(page, count, request, ...given) {
  const listed = async (job) => {
    const { held, pending } = await LockManager.prototype.query.call(navigator.locks);
    return [...held, ...pending].filter(({ name }) => name === job).length;
  };
  const before = await page.evaluate(listed, JOB);
  await page.evaluate(request, ...given);
  await until(async () => (await page.evaluate(listed, JOB)) === before + count);
}

/** Runs in a page. Each request keeps the lock until all have it, so several must be shared. */
function ask(count = 1, mode = "exclusive") {
  const all = Promise.withResolvers();
  let holders = 0;
  const hold = () => ((holders += 1) === count && all.resolve(), all.promise);
  const requests = Array.from({ length: count }, () => globalThis.cluster.lock("job", { mode }, hold));
  Promise.all(requests).then(() => (globalThis.hasRun = true));
}

const hasRun = (page) => until(() => page.evaluate(() => globalThis.hasRun));

/** Waits for a lock that becomes free just as the page is frozen, so that it never reads the grant. */
async function missGrant(page, mode = "exclusive") {
  const holdUntilFrozen = (job) => {
    const frozen = new Promise((resolve) => addEventListener("freeze", resolve, { capture: true }));
    navigator.locks.request(job, () => frozen);
  };
  await enqueue(page, 1, holdUntilFrozen, JOB);
  await enqueue(page, 1, ask, 1, mode);
}

/** Runs in a page. Keeps the Web Lock without lite, so that this page is never the thief. */
function keep(job, mode = "exclusive") {
  const hold = () => new Promise(() => (globalThis.holds = true));
  navigator.locks.request(job, { mode }, hold).catch(() => (globalThis.holds = false));
}

const holds = (page) => until(() => page.evaluate(() => globalThis.holds));

/** Runs in a page. Lists the steps of its attempts to free the lock, and delays one of them until `proceed()`. */
function spy(delayed) {
  const { locks } = navigator;
  const { query, request } = LockManager.prototype;
  const [steps, gate] = [[], Promise.withResolvers()];
  const step = async (name) => (steps.push(name), name === delayed && gate.promise);
  locks.query = async () => {
    const answer = await query.call(locks);
    await step(steps.includes("turn") ? "second answer" : "first answer");
    return answer;
  };
  locks.request = (name, options, callback) => {
    const kind = options.steal ? "steal" : options.ifAvailable && name.endsWith("/lock/job") && "turn";
    const send = () => request.call(locks, name, options, callback);
    return kind ? step(kind).then(send) : send();
  };
  Object.assign(globalThis, { steps, proceed: gate.resolve });
}

const countOf = (page, name) => page.evaluate((name) => globalThis.steps.filter((step) => step === name).length, name);
const reaches = (page, name, count = 1) => until(async () => (await countOf(page, name)) >= count, name);

/** Counts a page's steals, after more round trips to the browser than an attempt needs. */
async function steals(page) {
  await page.evaluate(async () => {
    for (let trip = 0; trip < 8; trip += 1) await navigator.locks.request("round trip", {}, () => {});
  });
  return countOf(page, "steal");
}

for (const when of ["before", "after"]) {
  test(`a lock granted to a frozen tab passes to those that ask ${when} the freeze`, async (t) => {
    const [frozen, other] = await tabs(t, 2);
    await missGrant(frozen);
    // A lock that is taken from a hung tab would admit only one of two readers.
    if (when === "before") await enqueue(other, 2, ask, 2, "shared");
    await freeze(frozen);
    if (when === "after") await other.evaluate(ask, 2, "shared");
    await hasRun(other);
    await freeze(frozen, false);
    await hasRun(frozen);
  });
}

test("a holder keeps its lock when a waiter is frozen", async (t) => {
  const [holder, frozen, waiter] = await tabs(t, 3);
  await enqueue(holder, 1, keep, JOB);
  await enqueue(frozen, 1, ask);
  await enqueue(waiter, 1, ask);
  await waiter.evaluate(spy);
  await freeze(frozen);
  await reaches(waiter, "first answer");
  assert.equal(await steals(waiter), 0);
});

test("a reader keeps a lock that it shares with a frozen tab", async (t) => {
  const [frozen, reader, waiter] = await tabs(t, 3);
  await missGrant(frozen, "shared");
  await enqueue(reader, 1, keep, JOB, "shared");
  await enqueue(waiter, 1, ask);
  await waiter.evaluate(spy);
  await freeze(frozen);
  await holds(reader);
  await reaches(waiter, "first answer");
  assert.equal(await steals(waiter), 0);
});

test("a holder keeps its lock when the news of its earlier freeze arrives late", async (t) => {
  const [holder, waiter] = await tabs(t, 2);
  await holder.evaluate(() => void globalThis.cluster.lock("job", () => new Promise(() => (globalThis.holds = true))));
  await holds(holder);
  await enqueue(waiter, 1, ask);
  await waiter.evaluate(spy);
  await holder.evaluate(async () => {
    const { id } = await globalThis.cluster.session;
    new BroadcastChannel("paxoskv-lite/app").postMessage({ frozen: "lock/job", id });
  });
  await reaches(waiter, "first answer");
  assert.equal(await steals(waiter), 0);
});

for (const delayed of ["turn", "second answer"]) {
  test(`the next holder keeps its lock if the tab wakes while a waiter's ${delayed} is delayed`, async (t) => {
    const [frozen, next, waiter] = await tabs(t, 3);
    await missGrant(frozen);
    await enqueue(next, 1, keep, JOB);
    await enqueue(waiter, 1, ask);
    await waiter.evaluate(spy, delayed);
    await freeze(frozen);
    await reaches(waiter, delayed);
    await freeze(frozen, false);
    await holds(next);
    // A waiter trusts an answer for 200 ms.
    await sleep(250);
    await waiter.evaluate(() => globalThis.proceed());
    assert.equal(await steals(waiter), 0);
  });
}

test("only one of two waiters steals", async (t) => {
  const [frozen, first, second] = await tabs(t, 3);
  await missGrant(frozen);
  for (const waiter of [first, second]) await waiter.evaluate(spy, "steal");
  await enqueue(first, 1, ask);
  await freeze(frozen);
  await reaches(first, "steal");
  await enqueue(second, 1, ask);
  await reaches(second, "turn");
  assert.equal(await steals(second), 0);
});

test("a waiter that is frozen in its turn does not stop others from treating the holder as hung", async (t) => {
  const [frozen, first, second] = await tabs(t, 3);
  await missGrant(frozen);
  await enqueue(first, 1, ask);
  await first.evaluate(spy, "second answer");
  await freeze(frozen);
  await reaches(first, "second answer");
  await freeze(first);
  await second.evaluate(() => {
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (action, delay) => setTimeout(action, delay / 100);
  });
  await second.evaluate(ask);
  await hasRun(second);
});

test("many requests for one lock share their announcements and checks", async (t) => {
  const [[frozen, waiter], REQUESTS] = [await tabs(t, 2), 30];
  await missGrant(frozen);
  await enqueue(frozen, REQUESTS, ask, REQUESTS, "shared");
  await freeze(frozen);
  await waiter.evaluate(spy);
  await waiter.evaluate(() => {
    globalThis.channel = new BroadcastChannel("paxoskv-lite/app");
    globalThis.channel.onmessage = ({ data }) => data.frozen && globalThis.steps.push("announcement");
  });
  await waiter.evaluate(ask, REQUESTS, "shared");
  await hasRun(waiter);
  // Each request pings at most six times.
  const steps = await waiter.evaluate(() => globalThis.steps.length);
  assert.ok(steps < 7 * REQUESTS, `${steps} steps`);
});
