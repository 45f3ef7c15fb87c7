// An instance that runs out of file descriptors on a command, and gets them back on the next.

import { closeSync, openSync } from "node:fs";
import { createInterface } from "node:readline";

import { join } from "../../pkg/node.js";

const cluster = await join("jobs", JSON.parse(process.env.OPTIONS));

// Deno panics if descriptors run out before its thread for signals has started.
await new Promise((started) => (process.once("SIGUSR2", started), process.kill(process.pid, "SIGUSR2")));

const open = [];
let timer;

function fill() {
  try {
    for (;;) open.push(openSync("/dev/null"));
  } catch {
    // None is left.
  }
}

const commands = {
  starve: () => (fill(), (timer = setInterval(fill, 1))),
  feed: () => (clearInterval(timer), open.splice(0).forEach((file) => closeSync(file))),
  put: () => cluster.put("key", 1),
  nothing() {},
};

for await (const line of createInterface(process.stdin)) {
  await commands[line]();
  console.log(JSON.stringify({ ...cluster.readiness(), metrics: cluster.metrics() }));
}
