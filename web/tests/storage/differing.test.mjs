// A cluster without native seats notices a store that has lost durable writes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks, fakeStorage } from "../hooks/fakes.mjs";

test("seats whose decided entries differ warn on the console", { timeout: 60_000 }, async (t) => {
  const [disks, links] = [[], fakeLinks()];
  const storage = fakeStorage(({ seat, disk }) => void (disks[seat] = disk));
  const { mock } = t.mock.method(console, "warn", () => {});
  const hasWarned = () => mock.calls.some((call) => /decided entries differ/.test(call.arguments[0]));
  const until = async (holds) => {
    while (!(await holds())) await sleep(20, undefined, { signal: t.signal });
  };
  async function withSeats(seats, work) {
    const all = await Promise.all(seats.map((seat) => join("demo", { seat, storage, links })));
    return work(all).finally(() => Promise.all(all.map((cluster) => cluster.leave())));
  }
  const votes = ({ seats }) => seats.every(({ state, store }) => store && ["self", "connected"].includes(state));

  await withSeats([1, 2, 3], (all) => Promise.all(all.map((one) => until(() => one.status().then(votes)))));
  const { log } = disks[2];
  await withSeats([1, 2], ([cluster]) => cluster.put("owner", "anna"));
  disks[2].log = log;
  assert.equal((await withSeats([2, 3], ([cluster]) => cluster.put("owner", "ben"))).won, true);
  assert.equal(hasWarned(), false);
  await withSeats([1, 2, 3], () => until(hasWarned));
});
