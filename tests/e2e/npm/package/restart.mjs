// Calls of `paxoskv/http` with a timeout reach a scripted node that is down for longer than a readiness check lasts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../../../web/pkg/http.js";

const BODY = { won: true, value: 1, generation: 0, token: 1, session: `${"0".repeat(32)}.0.1`, ttl_ms: 600_000 };
const port = Number(process.argv[2]);
const client = connect(`http://127.0.0.1:${port}`);
const options = { timeout: 120_000 };

async function serve(status, body) {
  const headers = { "paxoskv-cluster-id": "1", "content-type": "application/json", connection: "close" };
  const server = createServer((_, response) => response.writeHead(status, headers).end(JSON.stringify(body)));
  await once(server.listen(port, "127.0.0.1"), "listening");
  return server;
}

// This call loses the node after its first read.
const empty = await serve(404, { status: 404, code: "Absent", detail: "no value" });
const wait = client.get("k", { ...options, wait: true });
wait.catch(() => {});
await once(empty, "request");
await new Promise((closed) => empty.close(closed));

const calls = {
  wait,
  put: client.put("k", 1, options),
  erase: client.erase("k", options),
  lock: client.lock("a", options, () => {}),
  ifAvailable: client.lock("b", { ...options, ifAvailable: true }, () => {}),
  campaign: client.election("e").campaign(1, options),
  openSession: client.openSession(options),
};
const failures = Object.entries(calls).map(([name, call]) => call.then(() => [], (error) => `${name}: ${error}`));
await sleep(7000);
await serve(200, BODY);
assert.deepEqual((await Promise.all(failures)).flat(), []);
process.exit();
