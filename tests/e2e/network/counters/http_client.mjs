// Increments a counter and competes for locks, with plain HTTP requests to the proxy.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

const [, , proxy, pass] = process.argv;

/** Statuses of a request that had no effect, and of one that may have had. */
const REFUSED = [429, 503];
const UNKNOWN = [502, 504];

const SHORT_TTL_MS = 3_000;
const LONG_TTL_MS = 3_600_000;

const now = () => performance.now();
const isRunning = () => !process.stdin.readableEnded;
const report = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

/** Sends one request. Its status must be one of `expected`, or a temporary failure. */
async function request(method, path, expected, { headers, body } = {}) {
  const sent = now();
  const options = { method, body, headers: { authorization: `Bearer ${pass}`, ...headers } };
  const response = await fetch(`http://${proxy}/v1/${path}`, options);
  const { status } = response;
  const text = await response.text();
  const received = now();
  assert([...expected, ...REFUSED, ...UNKNOWN].includes(status), `${method} ${path}: ${status} ${text}`);
  if (!expected.includes(status)) await sleep(Math.random() * 20);
  return {
    status,
    sent,
    received,
    json: status === 200 ? JSON.parse(text) : undefined,
    etag: response.headers.get("etag"),
    node: response.headers.get("x-node"),
    // A request that reached no node has no effect. Leaving those out keeps the counter's upper bound tight.
    isUnknown: UNKNOWN.includes(status) && response.headers.get("x-connect-time") !== "-",
  };
}

async function increment() {
  const path = "kv/http-counter?timeout=1s";
  while (isRunning()) {
    await sleep(Math.random() * 20);
    const read = await request("GET", path, [200]);
    if (read.status !== 200) continue;
    const value = read.json.value + 1;
    const headers = { "if-match": read.etag, "content-type": "application/json" };
    const swap = await request("PUT", path, [200, 412], { headers, body: `${value}` });
    if (swap.status === 200) report("won", { value });
    if (swap.isUnknown) report("unknown", { value });
  }
}

/** Renews a lock until `isDone()`, or until it is lost. Returns the time up to which the holder may rely on it. */
async function renew(grant, ttl, isDone) {
  let deadline = grant.sent + ttl;
  while (!isDone()) {
    const renewal = await request("PUT", `sessions/${grant.json.session}`, [200, 404]);
    if (renewal.status === 404) {
      assert(renewal.received >= deadline, `${renewal.node} lost ${grant.json.session} before its TTL had run out`);
      break;
    }
    if (renewal.status !== 200) continue;
    deadline = renewal.sent + ttl;
    if (renewal.node !== grant.node) report("renewed-elsewhere");
    await sleep(200);
  }
  return deadline;
}

async function release(lock, grant, deadline) {
  let mayBeReleased = false;
  for (;;) {
    const response = await request("DELETE", `locks/${lock}?session=${grant.json.session}`, [204, 404]);
    if (response.status === 204) return report(response.node === grant.node ? "released" : "released-elsewhere");
    if (response.status === 404) {
      return assert(mayBeReleased || response.received >= deadline, `${response.node} did not release ${lock}`);
    }
    mayBeReleased ||= response.isUnknown;
  }
}

/** Reports the interval in which a holder was entitled to a lock, unless the grant arrived too late to be used. */
function reportHold(lock, grant, to) {
  if (grant.received < to) report("held", { lock, token: grant.json.token, from: grant.received, to });
}

/** Holds a lock again and again. Every third time, it stops renewing and relies on the lock until the TTL ends. */
async function compete(lock) {
  let grants = 0;
  while (isRunning()) {
    const grant = await request("POST", `locks/${lock}?ttl=${SHORT_TTL_MS}ms&wait=1s`, [200, 409]);
    if (grant.status !== 200) continue;
    const end = now() + Math.random() * 1_000;
    const deadline = await renew(grant, SHORT_TTL_MS, () => now() >= end);
    if (++grants % 3 === 2) {
      reportHold(lock, grant, deadline);
      report("abandoned");
    } else {
      reportHold(lock, grant, Math.min(now(), deadline));
      await release(lock, grant, deadline);
    }
  }
}

/** Holds one lock against a rival for the whole test, so that it certainly outlives the node that granted it. */
async function holdThroughout() {
  // A grant whose response is lost blocks its lock for the whole TTL, so each attempt uses a new name.
  for (let attempt = 0; ; attempt++) {
    const lock = `long-${attempt}`;
    const grant = await request("POST", `locks/${lock}?ttl=${LONG_TTL_MS}ms&wait=1s`, [200, 409]);
    if (grant.status !== 200) continue;
    report("acquired-long");
    const [deadline] = await Promise.all([renew(grant, LONG_TTL_MS, () => !isRunning()), compete(lock)]);
    reportHold(lock, grant, now());
    return release(lock, grant, deadline);
  }
}

process.stdin.resume();
const holders = ["a", "b", "c"].flatMap((lock) => [compete(lock), compete(lock)]);
await Promise.all([increment(), increment(), increment(), holdThroughout(), ...holders]);
