// `paxoskv/http` against scripted nodes that answer late.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../pkg/http.js";

const FOUND = { value: 1, generation: 0 };
const NO_QUORUM = { status: 503, code: "NoQuorum", detail: "no quorum" };
const never = () => new Promise(() => {});
const slowlyReady = (answer) => (url) => (url === "/readyz" ? sleep(7000, {}, { ref: false }) : answer(url));

/** Each node is a function from a request's URL to the response's body. */
async function clientOf(t, ...nodes) {
  const addresses = nodes.map(async (answer) => {
    const server = createServer(async ({ url }, response) => {
      const body = await answer(url);
      response.writeHead(body.status ?? 200, { "paxoskv-cluster-id": "1" }).end(JSON.stringify(body));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${server.address().port}`;
  });
  const client = connect(await Promise.all(addresses));
  t.after(() => client.leave());
  return client;
}

describe("paxoskv/http", { concurrency: true, timeout: 120_000 }, () => {
  test("moves from a frozen node to a slow one", async (t) => {
    const client = await clientOf(t, never, slowlyReady(() => FOUND));
    assert.deepEqual(await client.get("k"), FOUND);
  });

  test("lists at a node that has a quorum, although one of 0.1.2 would answer without it", async (t) => {
    const page = (key) => ({ keys: [{ key, ...FOUND }], next: null });
    const cutOff = (url) => (url.includes("consistent=true") ? NO_QUORUM : page("old"));
    const client = await clientOf(t, cutOff, (url) => (url === "/readyz" ? NO_QUORUM : page("new")));
    assert.equal((await client.keys().next()).value.key, "new");
    assert.equal((await (await clientOf(t, cutOff)).keys("", { local: true }).next()).value.key, "old");
  });

  test("continues a wait once a slow node is ready", async (t) => {
    const answers = [{ status: 404, code: "Absent" }, NO_QUORUM, FOUND];
    const client = await clientOf(t, slowlyReady(() => answers.shift()));
    assert.deepEqual(await client.get("k", { wait: true }), FOUND);
  });

  test("gives up once every node has reported that it has no quorum", async (t) => {
    const client = await clientOf(t, () => NO_QUORUM, () => NO_QUORUM);
    await assert.rejects(client.lock("l", assert.fail), { code: "NoQuorum" });
  });

  test("returns the result of a lock whose release gets no answer", async (t) => {
    const client = await clientOf(t, () => (hasRun ? never() : { token: 1, session: "s.0.1", ttl_ms: 3_600_000 }));
    let hasRun = false;
    assert.equal(await client.lock("l", () => (hasRun = true)), true);
  });

  test("passes the timeout of a lock that does not queue", async (t) => {
    const sent = [];
    const lock = (url) => (sent.push(url.includes("timeout=")), { status: 409, code: "Taken" });
    const client = await clientOf(t, (url) => (url.startsWith("/v1/locks/") ? lock(url) : { status: 404 }));
    assert.equal(await client.lock("l", { ifAvailable: true, timeout: 600_000 }, (held) => held), null);
    assert.deepEqual(sent, [true]);
  });
});
