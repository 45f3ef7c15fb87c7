// What a caller gets when a handler of `election.serve` fails while its leadership ends.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

const LIMIT = { timeout: 120_000 };

/** The ways in which a leader steps down. */
const ENDINGS = {
  drain: ({ cluster }) => cluster.leave({ drain: Infinity }),
  stop: ({ stop }) => stop(),
  release: ({ leading }) => leading.release(),
  resign: ({ election }) => election.resign(),
};

const failing = (errorOf) => (signal) => once(signal, "abort").then(() => Promise.reject(errorOf(signal.reason)));

/** The ways in which a handler obeys its signal. */
const OBEDIENT = {
  reason: failing((reason) => reason),
  cause: failing((cause) => new Error("the refresh has failed", { cause })),
  "Node's AbortError": (signal) => sleep(600_000, undefined, { signal }),
};

/** Ends a leadership while `handle` runs for one call. Resolves to that call's outcome, and the number of runs. */
async function interrupt(t, end, handle, { retry, ...options }) {
  const shared = { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000, links: fakeLinks() };
  const other = await join("two", { ...shared, seat: 1 });
  const cluster = await join("two", { ...shared, seat: [] });
  t.after(() => cluster.leave().then(() => other.leave()));
  const [election, successor] = [cluster.election("e"), other.election("e")];
  let [runs, stop, outcome] = [0];
  const leading = await new Promise((started) => {
    stop = election.serve((_, given) => (runs++ ? "again" : (started(given), handle(given.signal))), options);
    outcome = successor.call("work", { retry }).catch((error) => error);
  });
  successor.serve(() => ((runs += 1), "again"));
  await end({ cluster, election, leading, stop });
  return [await outcome, runs];
}

for (const [ending, end] of Object.entries(ENDINGS)) {
  for (const [way, handle] of Object.entries(OBEDIENT)) {
    test(`retries after a ${ending} that the handler reports by ${way}`, LIMIT, async (t) => {
      const [{ value }, runs] = await interrupt(t, end, handle, { retry: true, concurrent: way === "cause" });
      assert.deepEqual([value, runs], ["again", 2]);
    });
  }

  test(`reports a ${ending} as a lost leader without retry`, LIMIT, async (t) => {
    const [{ code, leaderLost }, runs] = await interrupt(t, end, OBEDIENT.reason, {});
    assert.deepEqual([code, leaderLost, runs], ["Timeout", true, 1]);
  });
}

for (const ending of ["drain", "stop"]) {
  test(`passes on a handler's own error during a ${ending}`, LIMIT, async (t) => {
    const handle = failing(() => new RangeError("too far"));
    const [{ name, message }, runs] = await interrupt(t, ENDINGS[ending], handle, { retry: true });
    assert.deepEqual([name, message, runs], ["RangeError", "too far", 1]);
  });
}

test("passes on an AbortError of a handler that still leads", LIMIT, async (t) => {
  const [{ name }, runs] = await interrupt(t, Boolean, () => AbortSignal.abort().throwIfAborted(), { retry: true });
  assert.deepEqual([name, runs], ["AbortError", 1]);
});
