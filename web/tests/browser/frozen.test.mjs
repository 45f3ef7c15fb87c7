// A tab that is frozen at a bad moment does not hold up the others.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { TIMEOUT, freeze, launch, open, serve, until } from "./setup.mjs";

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
