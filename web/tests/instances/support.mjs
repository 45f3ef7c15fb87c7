// Instances in this process, and in processes of their own.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const path = (name) => fileURLToPath(new URL(name, import.meta.url));

export const RUNTIMES = {
  Node: [process.execPath],
  Deno: [path("../../examples/node_modules/.bin/deno"), "run", "--allow-all"],
  Bun: [path("../../examples/node_modules/.bin/bun")],
};

const parent = await mkdtemp(`${tmpdir()}/paxoskv-`);
process.on("exit", () => rmSync(parent, { recursive: true, maxRetries: 10 }));

let lastHost = 0;

/** Options with addresses of this test's own, because the whole loopback network is local on Linux. */
export async function settings(count = 3) {
  const data = await mkdtemp(`${parent}/`);
  const network = `127.${1 + (process.pid % 250)}.${Math.floor(process.pid / 250) % 250}`;
  const peers = Array.from({ length: count }, () => `${network}.${100 + ++lastHost}:7401`);
  return { peers, data, secret: "what nobody else knows" };
}

/** Polls until `holds` returns true, or the test has ended. */
export async function until(t, holds) {
  while (!(await holds())) await sleep(50, undefined, { signal: t.signal });
}

/** The status and the text of an instance's `/readyz`. */
export async function readyz({ address }) {
  const response = await fetch(`http://${address}/readyz`);
  return `${response.status} ${await response.text()}`;
}

/** Runs `instance.mjs`. `ask` sends it a command, and resolves to its answer. */
export function run(t, options, [program, ...flags] = RUNTIMES.Node, script = "instance.mjs", variables = {}) {
  const env = { ...process.env, DENO_NO_UPDATE_CHECK: "1", OPTIONS: JSON.stringify(options), ...variables };
  const child = spawn(program, [...flags, path(script)], { env, stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  t.after(() => child.kill("SIGKILL"));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async () => JSON.parse((await lines.next()).value);
  const ask = (command) => (child.stdin.write(`${command}\n`), next());
  return { child, exited, next, ask };
}
