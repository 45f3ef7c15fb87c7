// Many jobs behind a counting lock, on a cluster of one seat.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { join } from "../../pkg/ws/paxoskv.js";

const ALONE = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 };
const [LIMIT, JOBS] = [50, 300];

/** The index of the holder that finishes next. */
const ORDERS = { oldest: () => 0, newest: (holders) => holders - 1 };

for (const [order, pick] of Object.entries(ORDERS)) {
  test(`no job of a long line fails if the ${order} holder finishes first`, async (t) => {
    const cluster = await join("demo", ALONE);
    t.after(() => cluster.leave());
    const [holders, tokens, errors, jobs] = [[], [], [], []];
    const work = ({ fencingToken }) => new Promise((finish) => holders.push({ fencingToken, finish }));
    for (let job = 0; job < JOBS; job++) {
      jobs.push(cluster.lock("downloads", { limit: LIMIT }, work).catch((error) => errors.push(error)));
      // Spreads the arrivals, so that the waiters find different lines.
      if (job % 5 === 0) await cluster.set("progress", job);
    }
    for (let left = JOBS; left > 0; left--) {
      const expected = Math.min(LIMIT, left);
      while (holders.length < expected && errors.length === 0) await setImmediate();
      assert.deepEqual(errors, []);
      assert.equal(holders.length, expected);
      if (left < JOBS && left >= LIMIT) tokens.push(holders.at(-1).fencingToken);
      holders.splice(pick(expected), 1)[0].finish();
    }
    await Promise.all(jobs);
    assert.deepEqual(errors, []);
    assert.deepEqual(tokens, tokens.toSorted((a, b) => a - b));
  });
}
