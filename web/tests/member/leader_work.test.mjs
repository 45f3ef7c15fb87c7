// The options `onLead` and `work` of `election.serve`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";

const LIMIT = { timeout: 120_000 };

async function open(t) {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  t.after(() => cluster.leave());
  return cluster;
}

/** Serves with a callback that runs until `finish` is called. */
const serveWith = (election, option) =>
  new Promise((started) => {
    election.serve(() => "pong", { [option]: (leading) => new Promise((finish) => started({ leading, finish })) });
  });

test("calls wait for a slow onLead, which a warning names, but not for work", LIMIT, async (t) => {
  const cluster = await open(t);
  const warned = new Promise((resolve) => t.mock.method(console, "warn", resolve));
  const [slow, working] = [cluster.election("slow"), cluster.election("working")];
  const both = [await serveWith(working, "work"), await serveWith(slow, "onLead")];
  const answer = slow.call("ping");
  assert.equal((await working.call("ping")).value, "pong");
  assert.match(await Promise.race([warned, answer]), /leader of "slow" wait until onLead .* option work/);
  for (const { finish } of both) finish();
  assert.equal((await answer).value, "pong");
  assert.equal((await working.call("ping")).generation, both[0].leading.fencingToken);
});

for (const option of ["onLead", "work"]) {
  test(`a drain waits for ${option}`, LIMIT, async (t) => {
    const cluster = await open(t);
    const election = cluster.election("e");
    const { leading, finish } = await serveWith(election, option);
    const left = cluster.leave({ drain: Infinity });
    await sleep(50);
    assert.deepEqual([leading.signal.aborted, (await election.leader()).generation], [true, leading.fencingToken]);
    finish();
    await left;
  });
}

test("a serve that is stopped leads until its work has finished", LIMIT, async (t) => {
  const election = (await open(t)).election("e");
  let stop;
  const { leading, finish } = await new Promise((started) => {
    stop = election.serve(Boolean, { work: (leading) => new Promise((finish) => started({ leading, finish })) });
  });
  stop();
  await sleep(50);
  assert.deepEqual([leading.signal.aborted, (await election.leader())?.generation], [true, leading.fencingToken]);
  finish();
  await election.campaign("next");
});

test("a drain releases the application's own leadership that is being served", LIMIT, async (t) => {
  const cluster = await open(t);
  const election = cluster.election("e");
  await election.campaign("own");
  const { finish } = await serveWith(election, "work");
  const left = cluster.leave({ drain: Infinity });
  finish();
  await left;
});

test("an error of work is uncaught, and ends the leadership", LIMIT, async (t) => {
  const election = (await open(t)).election("e");
  assert.throws(() => election.serve(Boolean, { work: 1 }), { message: "options.work: expected a function" });
  const uncaught = new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve));
  t.after(() => process.setUncaughtExceptionCaptureCallback(null));
  election.serve(() => "pong", { work: async ({ fencingToken }) => assert(fencingToken > 0, "first term") });
  assert.equal((await uncaught).message, "first term");
  assert((await election.call("ping", { retry: true })).generation > 0);
});
