// Instances, and the backups of released programs.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { fileURLToPath } from "node:url";

import { join } from "../../pkg/node.js";
import { settings } from "../instances/support.mjs";

export const LIMIT = { timeout: 120_000 };

export const fixture = (name) => fileURLToPath(new URL(`../../../tests/compat/fixtures/${name}`, import.meta.url));

export const directory = async () => (await settings(0)).data;

/** Starts an instance with each of these options. */
export async function start(t, name, ...options) {
  const all = await Promise.all(options.map((each) => join(name, each)));
  t.after(() => leave(all));
  return all;
}

export const ready = (all) => Promise.all(all.map((cluster) => cluster.ready()));
export const leave = (all) => Promise.all(all.map((cluster) => cluster.leave()));
export const token = (cluster) => cluster.lock("job", (held) => held.fencingToken);

/** Returns a function that gives the warnings so far. */
export function warnings(t) {
  const { mock } = t.mock.method(console, "warn", () => {});
  return () => mock.calls.map(({ arguments: [text] }) => text).join("\n");
}

/** A release's backup of the cluster `bar`, and what that had. */
export async function released(release) {
  const into = await directory();
  const members = ["backup", "expected.json"].map((name) => `${release}/${name}`);
  execFileSync("tar", ["-xzf", fixture(`${release}/cluster.tar.gz`), "-C", into, ...members]);
  const [file, expected] = members.map((name) => `${into}/${name}`);
  return { file, expected: JSON.parse(fs.readFileSync(expected)) };
}
