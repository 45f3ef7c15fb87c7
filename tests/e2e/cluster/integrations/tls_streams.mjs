// Fills a node with watches and waiting gets over one HTTP/2 connection, which must still carry renewals and writes.
// Usage: node tls_streams.mjs URL CA_FILE

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { text } from "node:stream/consumers";

const [url, caFile] = process.argv.slice(2);
const connection = connect(url, { ca: readFileSync(caFile) });

/**
 * Sends a request and waits for the response's headers.
 * @param {string} method
 * @param {string} path
 * @param {string} [body]
 */
async function request(method, path, body) {
  const stream = connection.request({ ":method": method, ":path": path }).end(body);
  const [headers] = await once(stream, "response");
  return { status: headers[":status"], stream };
}

const { session } = JSON.parse(await text((await request("POST", "/v1/locks/door?ttl=5m")).stream));
const watches = await Promise.all(Array.from({ length: 1000 }, () => request("GET", "/v1/watch/k")));
assert.deepEqual([200, 429].map((wanted) => watches.filter(({ status }) => status === wanted).length), [280, 720]);
const waiters = Array.from({ length: 300 }, () => request("GET", "/v1/kv/k?wait=5m"));
assert.equal((await Promise.race(waiters)).status, 429);

assert.equal((await request("GET", "/healthz")).status, 200);
assert.equal((await request("PUT", `/v1/sessions/${session}`)).status, 200);
assert.equal((await request("PUT", "/v1/kv/k", "written")).status, 200);
assert.deepEqual(new Set((await Promise.all(waiters)).map(({ status }) => status)), new Set([200, 429]));

// Leaving the loop cancels the stream, which frees its permit although the connection stays open.
let events = "";
for await (const chunk of watches.filter(({ status }) => status === 200)[0].stream) {
  events += chunk;
  if (events.includes("written")) break;
}
assert.match(events, /written/);
while ((await request("GET", "/v1/watch/k")).status !== 200);
process.exit(0);
