// What a caller gets when the leader's page goes away while its handler waits for a request.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, freeze, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** What happens to the leader's page. Its handler fails when `fail` is called, or its signal is aborted. */
const EVENTS = {
  "is frozen": freeze,
  "loses its requests just before pagehide, as in Chromium": (page) =>
    page.evaluate(async () => {
      globalThis.fail(new Error("the refresh has failed"));
      for (let turn = 0; turn < 32; turn++) await undefined;
      dispatchEvent(new PageTransitionEvent("pagehide"));
    }),
  "loses its requests when a navigation starts, as in Firefox": (page) =>
    page.evaluate(() => {
      dispatchEvent(new Event("beforeunload"));
      globalThis.fail(new TypeError("NetworkError when attempting to fetch resource."));
    }),
};

/** Resolves to the outcome of a call with `retry`, during which `happen` is applied to the leader. */
async function callDuring(t, entry, happen) {
  const origin = await serve(t);
  const [leader, caller] = [await open(t, browser, origin, entry), await open(t, browser, origin, entry)];
  await leader.evaluate(async () => {
    const election = (await globalThis.paxoskv.join("app")).election("e");
    const handle = (_, { signal }) =>
      globalThis.fail ? "again" : new Promise((_, fail) => (signal.onabort = globalThis.fail = fail));
    await new Promise((onLead) => election.serve(handle, { onLead }));
  });
  await caller.evaluate(async () => {
    const election = (await globalThis.paxoskv.join("app")).election("e");
    election.serve(() => "again");
    globalThis.outcome = election.call("work", { retry: true }).then(({ value }) => value, String);
  });
  await until(() => leader.evaluate(() => Boolean(globalThis.fail)));
  await happen(leader);
  return caller.evaluate(() => globalThis.outcome);
}

for (const entry of Object.keys(ENTRIES)) {
  for (const [event, happen] of Object.entries(EVENTS)) {
    test(`${entry}: retries if the leader ${event}`, async (t) => {
      assert.equal(await callDuring(t, entry, happen), "again");
    });
  }

  test(`${entry}: passes on a network error of a page that stays`, async (t) => {
    const fail = (page) => page.evaluate(() => globalThis.fail(new TypeError("Failed to fetch")));
    assert.equal(await callDuring(t, entry, fail), "TypeError: Failed to fetch");
  });
}
