// `paxoskv/http` in a page, against a scripted `fetch` that does not say why it fails.

import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "../../pkg/http.js";

globalThis.location = {};

const TIMED = { timeout: 600_000 };
const answer = (body) => Response.json(body, { status: body.status, headers: { "paxoskv-cluster-id": "1" } });
const won = () => answer({ won: true });
const refuse = () => Promise.reject(new TypeError("Failed to fetch"));
const hang = (signal) =>
  new Promise((_, reject) => (signal.aborted ? reject(signal.reason) : signal.addEventListener("abort", reject)));

/** The client's clock stands still. `sent` has the methods of its requests. */
function script(t, respond, addresses = "/a") {
  const [sent, client] = [[], connect(addresses)];
  t.mock.method(performance, "now", () => 1);
  t.mock.method(globalThis, "fetch", async (url, request) => (sent.push(request.method), respond(url, request)));
  t.after(() => client.leave());
  return { sent, client };
}

const OUTAGES = {
  "a node": (isUp) => (isUp ? won() : refuse()),
  "a proxy's node": (isUp) => (isUp ? won() : new Response("", { status: 502 })),
  "a node whose /healthz is blocked": (isUp, url) => (isUp && url.includes("/v1/") ? won() : refuse()),
  "a node whose proxy has a /healthz": (isUp, url) => (url.includes("/v1/") ? (isUp ? won : refuse)() : new Response()),
};

for (const [name, respond] of Object.entries(OUTAGES)) {
  test(`a write waits for ${name}`, async (t) => {
    const { sent, client } = script(t, (url) => respond(sent.length > 6, url));
    assert((await client.put("k", 1, TIMED)).won);
    assert.equal(sent.indexOf("PUT"), sent.length - 1);
  });
}

test("a write does not fail over to a node that is down", async (t) => {
  const writes = [answer({ status: 503, code: "Closed" }), won()];
  const respond = (url, { method }) => (url.startsWith("/b") ? refuse() : method === "PUT" ? writes.shift() : won());
  assert((await script(t, respond, ["/a", "/b"]).client.set("k", 1, TIMED)).won);
});

test("a busy client probes once, and again after a failure", async (t) => {
  const { sent, client } = script(t, (url) => (url.includes("lost") ? refuse() : won()));
  await Promise.all([client.put("a", 1, TIMED), client.put("b", 1, TIMED)]);
  await assert.rejects(client.put("lost", 1, TIMED), { outcomeUnknown: true });
  await client.erase("a", TIMED);
  assert.equal(sent.join(" "), "GET PUT PUT PUT GET DELETE");
});

test("a write outlasts the caller whose probe it shares", async (t) => {
  const stop = new AbortController();
  const { sent, client } = script(t, (_, { signal }) => (sent.length === 1 || signal.aborted ? hang(signal) : won()));
  const [first, second] = [client.put("a", 1, { ...TIMED, signal: stop.signal }), client.put("b", 1, TIMED)];
  setImmediate(() => stop.abort());
  await Promise.all([assert.rejects(first, { name: "AbortError" }), second]);
});

const HOLDERS = [
  ["stay short behind one leader", () => ({ elections: [{ name: "e", token: 0 }] }), [10, 10, 10]],
  ["grow while rivals win", (token) => ({ elections: [{ name: "e", token }] }), [10, 10, 20]],
  ["grow if the leader is unknown", () => ({ status: 403, code: "Refused" }), [10, 20, 30]],
];

for (const [name, list, expected] of HOLDERS) {
  test(`turns in the shared slot ${name}`, async (t) => {
    const waits = [];
    const { client } = script(t, (url, { method, signal }) => {
      if (url.includes("/v1/sessions")) return answer({ status: 404, code: "Absent" });
      if (url.includes("parked")) return hang(signal);
      if (method === "GET") return answer(list(waits.length));
      const wait = /wait=(\d+)/.exec(url)[1] / 1000;
      if (wait > 0) waits.push(wait);
      return answer({ status: 409, code: waits.length < expected.length ? "Taken" : "LeaseEnded" });
    });
    const parked = client.election("parked").campaign(0);
    await assert.rejects(client.election("e").campaign(1), { code: "LeaseEnded" });
    await Promise.all([assert.rejects(parked), client.leave()]);
    assert.deepEqual(waits, expected);
  });
}
