// Behaviour of a seat that takes from ten seconds to two minutes.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../pkg/http.js";
import { Probe, thirdVote } from "./probe.mjs";
import { eventually, killAll } from "./runtime.mjs";

describe("a seat", { concurrency: true }, () => {
  after(killAll);

  test("sets a lost alarm, and recovers from a failure, without an alarm or a request", async () => {
    const probe = await new Probe({ objects: true, clusterSize: 1 }, { env: { NO_ALARMS: true } }).start();
    await probe.seat(1, "start", 1, { bootstrap: true });
    await probe.seat(1, "loseAlarm");
    await eventually(async () => assert.notEqual((await probe.seat(1, "inspect")).alarm, null));
    await probe.seat(1, "sql", "UPDATE paxoskv_store SET opening = opening + 1");
    await assert.rejects(probe.seat(1, "call", "put", "k", 1));
    await eventually(() => probe.seat(1, "call", "put", "k", 1));
  });

  test("links to an object that was overloaded a minute or two ago", async () => {
    const probe = await new Probe({ objects: true }).start();
    await probe.do("fault", "seat-1", { overloaded: true, message: "overloaded" });
    for (const seat of [1, 2]) await probe.seat(seat, "start", seat, { bootstrap: true });
    await probe.reaches(2, "waiting", /seat-1: overloaded/);
    await probe.do("fault", "seat-1", null);
    await sleep(45_000);
    assert.equal((await probe.do("stubs")).length, 1);
    await probe.reaches(2, "voting");
  });

  test("stays within the Free plan's rows while an HTTP lock is held", async (t) => {
    const { probe, nodes } = await thirdVote();
    const client = connect(nodes.options.ws[0].replace("ws", "http"), { pass: await nodes.cli("ticket", "--for=1h") });
    const daily = await client.lock("door", async () => {
      await sleep(6_000);
      await probe.seat(3, "rowsWritten");
      const start = Date.now();
      await sleep(60_000);
      return ((await probe.seat(3, "rowsWritten")) * 86_400_000) / (Date.now() - start);
    });
    t.diagnostic(`${Math.round(daily)} rows a day`);
    const alarms = 9_600;
    assert(daily > 30_000 && daily + alarms < 100_000, `${daily} rows a day`);
  });
});
