// A project that has installed the npm tarball, and the tools that its tests run.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** A path below `web`. */
export const web = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

export const tool = (name) => web(`examples/node_modules/.bin/${name}`);

const QUIET = { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1", NEXT_TELEMETRY_DISABLED: "1" };
const environment = (variables) => ({ ...process.env, ...QUIET, ...variables });

/** Resolves to all that a command prints. Rejects if it fails, or does not exit. */
export async function succeed(cwd, [program, ...args], variables = {}) {
  const options = { cwd, env: environment(variables), timeout: 400_000 };
  const { stdout, stderr } = await promisify(execFile)(program, args, options);
  return stdout + stderr;
}

/** Starts a server, and collects its output in `lines`. */
export function serve(t, cwd, [program, ...args], variables) {
  const child = spawn(program, args, { cwd, env: environment(variables), stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  const lines = [];
  createInterface(child.stdout).on("line", (line) => lines.push(line));
  const closed = once(child, "close");
  return {
    pid: child.pid,
    lines,
    /** The first group of the first line that matches. The server must still run. */
    printed(pattern) {
      assert.equal(child.exitCode ?? child.signalCode, null, lines.join("\n"));
      return lines.map((line) => pattern.exec(line)).find(Boolean)?.[1];
    },
    stop: (signal) => (child.kill(signal), closed),
  };
}

/**
 * Returns a directory with a copy of an example, the package, and these `dependencies` from `web/node_modules`. It lies
 * among the examples, where Next finds itself and React.
 */
export async function project(example, ...dependencies) {
  const parent = web("examples/bundlers/target");
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(`${parent}/project-`);
  process.on("exit", () => rmSync(directory, { recursive: true, maxRetries: 10 }));
  cpSync(web(`examples/${example}`), directory, { recursive: true });
  writeFileSync(`${directory}/package.json`, '{ "private": true, "type": "module" }');

  const npm = (...args) => succeed(directory, ["npm", ...args, "--offline", "--ignore-scripts", "--loglevel=error"]);
  const packages = [web("pkg"), ...["ws", ...dependencies].map((name) => web(`node_modules/${name}`))];
  const tarballs = (await npm("pack", ...packages)).trim().split("\n");
  await npm("install", "--no-package-lock", ...tarballs.map((name) => `./${name}`));
  return directory;
}
