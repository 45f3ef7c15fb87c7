// Timeout signals fire although the garbage collector runs.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { createServer } from "node:http";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { connect } from "../../pkg/http.js";
import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

setFlagsFromString("--expose-gc");
const gc = runInNewContext("gc");
const LIMIT = { timeout: 60_000 };

function collectOften(t) {
  const timer = setInterval(gc, 100);
  t.after(() => clearInterval(timer));
}

test("a device without a quorum stops waiting for its seat", LIMIT, async (t) => {
  const options = { links: fakeLinks(), memory: true, signal: t.signal };
  const founder = await join("demo", { ...options, clusterSize: 5, seat: 1 });
  t.after(() => founder.leave());
  const { timeout } = AbortSignal;
  // A mock would record the signal, and so keep it alive.
  AbortSignal.timeout = () => timeout(500);
  t.after(() => (AbortSignal.timeout = timeout));
  collectOften(t);
  const device = await join("demo", { ...options, seat: "free" });
  const { seat } = device;
  await device.leave();
  assert.equal(seat, 2);
});

test("a caller's timeout signal ends calls and streams over HTTP", LIMIT, async (t) => {
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  const client = connect(`http://127.0.0.1:${silent.address().port}`);
  t.after(() => (silent.close().closeAllConnections(), client.leave()));
  collectOften(t);
  const soon = () => ({ signal: AbortSignal.timeout(500) });
  const calls = [client.get("k", soon()), client.update("k", () => 1, soon()), client.watch("k", soon()).next()];
  await Promise.all(calls.map((call) => assert.rejects(call, { name: "TimeoutError" })));
});

test("nested signals keep their sources", LIMIT, async (t) => {
  const { anySignal } = await import("../../pkg/lib/signals.js");
  collectOften(t);
  await once(anySignal(undefined, anySignal(AbortSignal.timeout(500))), "abort");
});

test("only anySignal combines signals", () => {
  const root = new URL("../../js/", import.meta.url);
  const calls = (name) => name.endsWith(".js") && readFileSync(new URL(name, root)).includes("AbortSignal.any(");
  assert.deepEqual(readdirSync(root, { recursive: true }).filter(calls), ["common/signals.js"]);
});
