// `paxoskv/http` in a hidden page, whose intervals and chains of five timers Chromium runs only once a minute.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTask } from "node:timers/promises";

import { connect } from "../../pkg/http.js";

const SESSION = `${"0".repeat(32)}.0.${2 ** 32}`;
const ENOUGH = 8;

/** Short timers fire at once, unless they would be throttled. The others never do, and the clocks stand still. */
function hide(t) {
  const { setTimeout } = globalThis;
  let depth = 0;
  globalThis.document = {};
  t.mock.method(performance, "now", () => 1);
  t.mock.method(Date, "now", () => 1);
  t.mock.method(globalThis, "setInterval", () => undefined);
  t.mock.method(globalThis, "setTimeout", (action, delay) => {
    const own = depth + 1;
    const fire = () => {
      depth = own;
      action();
      depth = 0;
    };
    return own < 5 && delay <= 1000 ? setTimeout(fire, 1) : undefined;
  });
}

/** Resolves once a node that answers only with `respond` has received enough renewals. */
async function renewals(t, respond, call) {
  hide(t);
  let count = 0;
  t.mock.method(globalThis, "fetch", (url, { method, signal }) => {
    count += Number(method === "PUT");
    const body = respond(url, method);
    if (body) return Promise.resolve(Response.json(body, { headers: { "paxoskv-cluster-id": "1" } }));
    return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  });
  const stop = new AbortController();
  const called = call(connect("http://127.0.0.1:1"), stop.signal);
  while (count < ENOUGH && !t.signal.aborted) await nextTask();
  stop.abort();
  await assert.rejects(called, { name: "AbortError" });
}

test("a hidden page keeps renewing while it waits for a lock", { timeout: 60_000 }, (t) => {
  const respond = (url) => url.includes("/v1/sessions") && { session: SESSION, ttl_ms: 4000 };
  return renewals(t, respond, (client, signal) => client.lock("door", { signal }, () => {}));
});

test("a hidden page keeps repeating a renewal that gets no answer", { timeout: 60_000 }, (t) => {
  const respond = (_, method) => method === "POST" && { session: SESSION, ttl_ms: 4000 };
  return renewals(t, respond, (client, signal) => client.openSession({ signal }));
});
