// Watches whose client stops reading, over the protocol in `given.over`. `unread_watches.rs` runs this.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { get } from "node:https";

import { connect, given, issue, next, until, urls } from "./setup.mjs";

/** Takes 6 MB as JSON, which is more than the kernel buffers for a connection. */
const LARGE = "\x01".repeat(1_000_000);

/** Sends an HTTP/1.1 request, and reads only the start of the response. */
async function stall(path, headers, status) {
  const request = get(urls[0] + path, { agent: false, headers: { connection: "keep-alive", ...headers } });
  const [response] = await Promise.race([once(request, "response"), once(request, "upgrade")]);
  assert.equal(response.statusCode, status);
  const { socket } = response;
  for (const stream of [request, response, socket]) stream.on("error", () => {});
  return socket;
}

/** Each opens a watch of the key `k`, and returns its connection. */
const openers = {
  http1: (pass) => stall("/v1/watch/k", { authorization: `Bearer ${pass}` }, 200),
  async http2(pass) {
    const connection = connectHttp2(urls[0], { settings: { initialWindowSize: 0 } }).on("error", () => {});
    const stream = connection.request({ ":path": "/v1/watch/k", authorization: `Bearer ${pass}` });
    assert.equal((await once(stream.on("error", () => {}), "response"))[0][":status"], 200);
    return connection;
  },
  async socket(pass) {
    const upgrade = { connection: "upgrade", upgrade: "websocket", "sec-websocket-version": "13" };
    const key = { "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==" };
    const socket = await stall("/v1/watches", { ...upgrade, ...key, authorization: `Bearer ${pass}` }, 101);
    const command = Buffer.from('{"watch":1,"key":"k"}');
    // A text frame with a mask of zeros.
    socket.write(Buffer.from([0x81, 0x80 + command.length, 0, 0, 0, 0, ...command]));
    return socket;
  },
};

/** Stores the value, and starts a watch that is read, which must survive `scenario`. */
async function besideReader(scenario) {
  const pass = issue("--for", "1h");
  const headers = { authorization: `Bearer ${pass}`, "content-type": "text/plain" };
  const ask = async (path, options) => (await fetch(urls[0] + path, { headers, ...options })).text();
  const watchers = async () => Number(/^paxoskv_http_watchers (\d+)/m.exec(await ask("/metrics"))[1]);
  await ask("/v1/kv/k", { method: "PUT", body: LARGE });
  const [client, quorums] = [connect(urls[0], { pass }), []];
  const states = client.watch("read", { onQuorum: (has) => quorums.push(has) });
  await next(states);

  const connections = await scenario(openers[given.over], async () => (await watchers()) - 1);

  // Fragments of a message end within these characters.
  const value = "€".repeat(100_000);
  await client.put("read", value, { timeout: 60_000 });
  assert.deepEqual([(await next(states)).value, quorums], [value, []]);
  await states.return();
  connections.forEach((connection) => connection.destroy());
}

const memory = () =>
  besideReader(async (open, watchers) => {
    const [pass, connections] = [issue("--read-only", "--for", "1h"), []];
    while (connections.length < 96) connections.push(await open(pass));
    // 512 MiB, and the event that exceeds them.
    await until(async () => (await watchers()) <= 90);
    return connections;
  });

const expiry = () =>
  besideReader(async (open, watchers) => {
    const connection = await open(issue("--read-only", "--for", "6s"));
    await until(async () => (await watchers()) === 1);
    await until(async () => (await watchers()) === 0);
    return [connection];
  });

await { memory, expiry }[process.argv[2]]();
