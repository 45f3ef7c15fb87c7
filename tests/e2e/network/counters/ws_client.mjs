// Increments the shared counter through `paxoskv/ws`. Calls have no timeout, so that every outcome is known.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../../../web/pkg/ws/paxoskv.js";

const [, , secretFile, addresses] = process.argv;
const ws = addresses.split(",").map((address) => `ws://${address}`);
const cluster = await join("nemesis", { ws, secret: readFileSync(secretFile, "utf8") });

async function increment() {
  while (!process.stdin.readableEnded) {
    const { value } = await cluster.update("counter", (old) => (old ?? 0) + 1);
    console.log(JSON.stringify({ event: "won", value }));
    await sleep(Math.random() * 10);
  }
}

process.stdin.resume();
await Promise.all([increment(), increment()]);
await cluster.leave();
