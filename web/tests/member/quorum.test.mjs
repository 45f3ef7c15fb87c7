// When an observer that polls a seat calls `onQuorum`, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Changes } from "../../pkg/lib/waiting.js";
import { withQuorum } from "../../pkg/member/quorum.js";

/** Watches for 20 s, with a seat that has no quorum between two times. */
async function watch(t, from, to) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let [now, requests] = [0, 0];
  t.mock.method(performance, "now", () => now);
  const call = async () => {
    requests += 1;
    await nextTurn();
    return { quorum: now < from || now >= to };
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

for (const from of [500, 750, 1000, 1250]) {
  test(`a loss of 700 ms is not reported, if it starts at ${from} ms`, async (t) => {
    assert.deepEqual((await watch(t, from, from + 700)).reports, []);
  });
}

test("a long loss is reported, and causes few more requests", async (t) => {
  const { reports, requests } = await watch(t, 500, 15_000);
  assert.deepEqual(reports, [false, true]);
  assert.ok(requests <= 25, `${requests} requests`);
});
