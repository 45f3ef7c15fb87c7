// What the scenarios share: the nodes that `http_client.rs` has started, and faulty proxies.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { connect as dial, createServer as createTcpServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

export { connect } from "../../../../../web/js/http.js";

export const given = JSON.parse(process.argv[3]);
export const urls = given.nodes.map(({ url }) => url);
export const LONG = 600_000;

export const increment = (count = 0) => count + 1;
export const tokenOf = (held) => held.fencingToken;
export const next = async (iterator) => (await iterator.next()).value;
export const hangUp = (response) => response.destroy();

export const warnings = [];
console.warn = (text) => warnings.push(text);

export const issue = (...options) =>
  String(execFileSync(given.program, ["ticket", "--secret-file", given.secret, ...options])).trim();

/** Has the test stop, kill or start a node. */
export async function order(verb, seat) {
  console.log(`${verb} ${seat}`);
  await once(process.stdin, "data");
}

export async function until(condition) {
  for (const end = performance.now() + 50_000; !(await condition()); await sleep(20)) {
    assert(performance.now() < end, `waited in vain for ${condition}`);
  }
}

export async function listen(server) {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

/** Starts a proxy. Once the node has answered a `method` request, `fault` gets the client's response and request. */
export function proxy(method, fault, route = (path) => urls[0] + path) {
  const server = createServer(async (incoming, response) => {
    const { url, headers } = incoming;
    const forwarded = request(route(url), { method: incoming.method, headers, agent: false });
    const [answer] = await once(incoming.pipe(forwarded), "response");
    const body = await buffer(answer);
    if (incoming.method === method) await fault(response, incoming);
    if (!response.headersSent) response.writeHead(answer.statusCode, answer.headers).end(body);
  });
  return listen(server.on("connection", (socket) => socket.unref()));
}

/** Starts a TCP relay to the first node. It answers 502 where a connection's first line matches `refuses`. */
export async function relay() {
  const state = { refuses: undefined, links: new Set() };
  const server = createTcpServer((near) => {
    near.unref().on("error", () => {});
    near.once("data", (head) => {
      const [line] = String(head).split("\r");
      if (state.refuses?.test(line)) return near.end("HTTP/1.1 502 Bad Gateway\r\nconnection: close\r\n\r\n");
      const far = dial(new URL(urls[0]).port, "127.0.0.1").unref().on("error", () => near.destroy());
      const link = { line, cut: () => near.destroy(), mute: () => far.unpipe(near) };
      state.links.add(link);
      near.on("end", link.cut).on("close", () => (state.links.delete(link), far.destroy()));
      // A second request on this connection would escape `refuses`.
      far.write(head.toString("latin1").replace(/^connection: keep-alive\r/im, "connection: close\r"), "latin1");
      near.pipe(far).pipe(near);
    });
  });
  return Object.assign(state, { url: await listen(server) });
}
