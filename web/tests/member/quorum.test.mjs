// When an observer that polls a seat calls `onQuorum`, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Changes } from "../../pkg/lib/waiting.js";
import { withQuorum } from "../../pkg/member/quorum.js";

/** Watches for 20 s, with a seat that has no quorum during some intervals. The first request is at 0 ms. */
async function watch(t, roundTrip, ...losses) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let [now, requests] = [0, 0];
  t.mock.method(performance, "now", () => now);
  const call = async () => {
    requests += 1;
    const quorum = losses.every(([from, to]) => now < from || now >= to);
    await new Promise((resolve) => setTimeout(resolve, roundTrip));
    return { quorum };
  };
  const [over, reports] = [new AbortController(), []];
  const tab = { call, node: {}, plan: { dials: true }, changes: new Changes(), leaving: over.signal };
  withQuorum(tab, { ended: over.signal }, { onQuorum: (hasQuorum) => reports.push(hasQuorum) });
  while (now < 20_000) {
    now += 10;
    t.mock.timers.tick(10);
    await nextTurn();
  }
  over.abort();
  await nextTurn();
  return { reports, requests };
}

for (const roundTrip of [10, 300, 900]) {
  test(`a loss of 950 ms is not reported, with a round trip of ${roundTrip} ms`, async (t) => {
    assert.deepEqual((await watch(t, roundTrip, [0, 950])).reports, []);
  });
}

test("two short losses, one poll apart, are not reported", async (t) => {
  assert.deepEqual((await watch(t, 10, [0, 500], [1000, 1500])).reports, []);
});

test("a long loss is reported, and causes few more requests", async (t) => {
  const { reports, requests } = await watch(t, 10, [500, 15_000]);
  assert.deepEqual(reports, [false, true]);
  assert.ok(requests <= 25, `${requests} requests`);
});
