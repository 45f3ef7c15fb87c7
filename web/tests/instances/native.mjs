// The native binary, for tests of clusters that have both kinds of instances.

import { execFile, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const PROGRAM =
  process.env.PAXOSKV_TEST_PROGRAM ?? fileURLToPath(new URL("../../../target/debug/paxoskv", import.meta.url));

/** The flags for the cluster of `settings`. */
function flagsFor({ data, secret }) {
  if (secret) writeFileSync(`${data}/secret`, secret, { mode: 0o600 });
  return ["--cluster", "jobs", ...(secret ? ["--secret-file", `${data}/secret`] : [])];
}

/** Starts an instance in memory. `log` returns what it has logged. */
export function startNative(t, options, ...flags) {
  const all = ["node", "--memory", "--peers", options.peers.join(), ...flagsFor(options), ...flags];
  const child = spawn(PROGRAM, all, { stdio: ["ignore", "ignore", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  let log = "";
  child.stderr.on("data", (text) => (log += text));
  return { log: () => log };
}

/** Runs a command, and resolves to its output. */
export async function cli(options, ...command) {
  return (await promisify(execFile)(PROGRAM, [...command, ...flagsFor(options)])).stdout;
}
