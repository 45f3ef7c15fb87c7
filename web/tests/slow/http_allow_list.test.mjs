// Claims of `paxoskv/http` behind a scripted proxy that lacks `POST /v1/sessions`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../pkg/http.js";

const GRANT = { token: 7, session: `${"0".repeat(32)}.0.${2 ** 32}`, ttl_ms: 600_000 };
const SUITE = { concurrency: true, timeout: 60_000 };

const tokenOf = (held) => held.fencingToken;
const fromProxy = (status, body, headers) => (response) => response.writeHead(status, headers).end(body);
const fromNode = (body) => fromProxy(body.status ?? 200, JSON.stringify(body), { "paxoskv-cluster-id": "1" });
const grant = fromNode(GRANT);

/** `routes.open` answers requests for a session, and `routes.other` the rest. A test may change both. */
async function behindProxy(t, open, other = grant) {
  const [routes, opens, claims] = [{ open, other }, [], []];
  const server = createServer(({ method, url }, response) => {
    const isOpen = url.startsWith("/v1/sessions?");
    if (method === "POST") (isOpen ? opens : claims).push(url);
    (isOpen ? routes.open : routes.other)(response, url);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect(`http://127.0.0.1:${server.address().port}`);
  t.after(() => client.leave().then(() => server.close().closeAllConnections()));
  return { client, routes, opens, claims };
}

const STATUSES = [204, 400, 401, 403, 404, 405, 429, 500, 502, 503, 504];
const FAILURES = {
  ...Object.fromEntries(STATUSES.map((status) => [`status ${status}`, fromProxy(status)])),
  "a page": fromProxy(200, "<!doctype html>"),
  "other JSON": fromProxy(200, '{"session":1}'),
  "a problem like a node's": fromProxy(503, '{"status":503,"code":"Timeout"}'),
  "a redirect loop": fromProxy(307, "", { location: "/v1/sessions?again" }),
  "a reset": (response) => response.socket.resetAndDestroy(),
  "half a body": (response) => response.write("{"),
  "no answer": () => {},
};

const CALLS = [
  (client) => client.lock("l", tokenOf),
  (client) => client.lock("l", { ifAvailable: true }, tokenOf),
  (client) => client.election("e").campaign(1, { timeout: 30_000 }).then(tokenOf),
];

describe("a claim does without its session", SUITE, () => {
  for (const [name, failure] of Object.entries(FAILURES)) {
    test(`after ${name}`, async (t) => {
      for (const call of CALLS) {
        const { client, claims } = await behindProxy(t, failure);
        assert.equal(await call(client), GRANT.token);
        assert.equal(claims.length, 1);
        assert.doesNotMatch(claims[0], /session|request|renew/);
      }
    });
  }

  test("once a route that worked is blocked", async (t) => {
    const { client, routes } = await behindProxy(t, grant);
    await client.lock("l", tokenOf);
    routes.open = fromProxy(503);
    assert.equal(await client.lock("l", { ifAvailable: true }, tokenOf), GRANT.token);
  });
});

describe("a claim", SUITE, () => {
  test("is not sent again in another form after a refusal", async (t) => {
    for (const optionsFor of [() => ({}), async (client) => ({ session: await client.openSession() })]) {
      const filter = (response, url) => (url.startsWith("/v1/locks/") ? fromProxy(403) : grant)(response);
      const { client, claims } = await behindProxy(t, grant, filter);
      await assert.rejects(client.lock("l", await optionsFor(client), tokenOf), { status: 403 });
      assert.equal(claims.filter((url) => url.startsWith("/v1/locks/")).length, 1);
    }
  });

  test("does not take its own lost grant for a rival's", async (t) => {
    const { client, routes } = await behindProxy(t, fromProxy(404), (response) => {
      routes.other = fromNode({ status: 409, code: "Taken" });
      fromProxy(502)(response);
    });
    await assert.rejects(client.lock("l", { ifAvailable: true, timeout: 30_000 }, Boolean), { outcomeUnknown: true });
  });

  test("has a session again after one failure of a route that worked", async (t) => {
    const { client, routes, claims } = await behindProxy(t, grant);
    for (const open of [grant, fromProxy(502), grant]) {
      routes.open = open;
      await client.lock("l", tokenOf);
    }
    assert.match(claims.at(-1), /request=own/);
  });

  test("outlasts an outage, and keeps its session", async (t) => {
    const { client, routes, claims } = await behindProxy(t, fromProxy(502), (response) => {
      routes.open = routes.other = grant;
      fromProxy(502)(response);
    });
    assert.equal(await client.lock("l", { ifAvailable: true, timeout: 30_000 }, tokenOf), GRANT.token);
    assert.match(claims.at(-1), /request=own/);
  });

  test("keeps its session in a slow cluster", async (t) => {
    const late = fromNode({ status: 504, code: "Timeout" });
    const open = (response, url) => (url.includes("wait=1000ms") ? late(response) : setTimeout(grant, 3500, response));
    const { client, claims } = await behindProxy(t, open);
    await client.lock("l", tokenOf);
    assert.match(claims[0], /request=own/);
  });
});

test("silence leaves part of a short timeout for the claim", SUITE, async (t) => {
  const { client } = await behindProxy(t, () => {});
  assert.equal(await client.lock("l", { timeout: 1000 }, tokenOf), GRANT.token);
});

test("a blocked route is tried again after a minute, in the background", SUITE, async (t) => {
  const { client, routes, opens, claims } = await behindProxy(t, fromProxy(503));
  for (const call of CALLS) await call(client);
  assert.equal(opens.length, 1);
  routes.open = grant;
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + 60_000);
  await client.lock("l", tokenOf);
  assert.doesNotMatch(claims.at(-1), /request=own/);
  while (!claims.at(-1).includes("request=own")) await client.lock("l", () => sleep(10));
});
