// `backup` of an instance. `with_binary.mjs` reads the files.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { test } from "node:test";

import { settings, until } from "../instances/support.mjs";
import { LIMIT, directory, start, warnings } from "./support.mjs";

test("a backup is private, and replaces a file or the target of a link", LIMIT, async (t) => {
  const [[cluster], to] = [await start(t, "jobs", await settings(1)), await directory()];
  fs.writeFileSync(`${to}/monday`, "earlier", { mode: 0o644 });
  fs.symlinkSync("monday", `${to}/latest`);
  await Promise.all([cluster.backup(`${to}/latest`), cluster.backup(`${to}/latest`)]);
  assert.match(fs.readFileSync(`${to}/monday`, "latin1"), /^PaxosKV backup 1\n/);
  assert.equal(fs.statSync(`${to}/monday`).mode & 0o777, 0o600);
  assert(fs.lstatSync(`${to}/latest`).isSymbolicLink());
  assert.deepEqual(fs.readdirSync(to), ["latest", "monday"]);
});

test("a wrong path or option names its remedy", LIMIT, async (t) => {
  const [[cluster], to] = [await start(t, "jobs", await settings(1)), await directory()];
  execFileSync("mkfifo", [`${to}/pipe`]);
  for (const [given, code, message] of [
    [[], "InvalidArgument", /^path: expected/],
    [[""], "InvalidArgument", /^path: expected/],
    [[`${to}/monday`, { timout: 1 }], "InvalidArgument", /not an option of backup/],
    [[`${to}/missing/monday`], "Storage", /missing\/monday: its directory does not exist/],
    [[to], "Storage", /not a regular file/],
    [[`${to}/pipe`], "Storage", /not a regular file/],
  ]) {
    await assert.rejects(cluster.backup(...given), { code, message });
  }
  assert.deepEqual(fs.readdirSync(to), ["pipe"]);
});

test("a backup that is given up leaves the previous file", LIMIT, async (t) => {
  warnings(t);
  const [[cluster], to] = [await start(t, "jobs", { ...(await settings()), defaultTimeout: 50 }), await directory()];
  const [file, late] = [`${to}/monday`, { code: /^(NoQuorum|Timeout)$/ }];
  const hasFiles = (count) => until(t, () => fs.readdirSync(to).length === count);
  fs.writeFileSync(file, "earlier");
  await assert.rejects(cluster.backup(file), late);
  await assert.rejects(cluster.backup(file, { timeout: 10 }), late);
  await assert.rejects(cluster.backup(file, { timeout: Infinity, signal: AbortSignal.timeout(200) }), {
    name: "TimeoutError",
  });
  await hasFiles(1);
  const left = assert.rejects(cluster.backup(file, { timeout: Infinity }), { code: "Closed" });
  await hasFiles(2);
  await Promise.all([cluster.leave(), left]);
  await assert.rejects(cluster.backup(file), { code: "Closed" });
  assert.deepEqual([fs.readdirSync(to), fs.readFileSync(file, "utf8")], [["monday"], "earlier"]);
});
