// Increments a counter through `paxoskv/http`: behind the proxy, and with failover between the nodes.

import { setTimeout as sleep } from "node:timers/promises";

import { connect } from "../../../../web/js/http.js";

const [, , proxy, pass, addresses] = process.argv;
const report = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

// The nemesis rarely hits the moment between a swap and its response, so some responses are dropped here too.
const { fetch } = globalThis;
globalThis.fetch = async (url, request) => {
  if (request.headers["paxoskv-swap-id"]?.endsWith(";retry")) report("repeated");
  const response = await fetch(url, request);
  if (request.method === "PUT" && Math.random() < 0.2) throw new TypeError("the response was dropped");
  return response;
};

async function increment(hosts) {
  const client = connect(hosts.split(",").map((host) => `http://${host}`), { pass });
  while (!process.stdin.readableEnded) {
    const { value } = await client.update("package-counter", (old) => old + 1, { timeout: Infinity });
    report("won", { value });
    await sleep(Math.random() * 10);
  }
}

process.stdin.resume();
await Promise.all([increment(proxy), increment(addresses)]);
