// A program with `leaveOnSignal`, whose job runs until a line arrives on its standard input. It prints what happens.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";

import { join } from "../../pkg/node.js";

const { count = 1, handles, hasExitHook, ...options } = JSON.parse(process.env.OPTIONS);
const say = (text) => console.log(JSON.stringify(text));

if (handles) process.once("SIGTERM", () => say("handled"));
if (hasExitHook) {
  // This is how the package signal-exit listens.
  globalThis[Symbol.for("signal-exit emitter")] = { count: 1 };
  process.on("SIGTERM", function hook() {
    if (process.listenerCount("SIGTERM") > 1) return;
    say("exit hook");
    process.off("SIGTERM", hook).kill(process.pid, "SIGTERM");
  });
}

const all = await Promise.all(Array.from({ length: count }, () => join("jobs", options)));
await Promise.all(all.map((instance) => instance.ready()));
const [cluster] = all;
Promise.all(all.map(({ closed }) => closed)).then(() => say("left"));

async function job({ signal }) {
  const input = createInterface(process.stdin);
  signal.onabort = () => say("stopping");
  say("running");
  const [line] = await once(input, "line");
  process.stdin.destroy();
  if (line === "crash") await new Promise(() => setTimeout(assert.fail, 0, "the test's own error"));
  return (await cluster.set("result", "finished")).value;
}

cluster.lock("job", job).then(say);
// Nothing catches the rejection of this wait.
await cluster.lock("job", () => say("second job"));
