// Today's package against the TypeScript examples and the API lists of each release in `tests/compat/frozen`.
// `tests/e2e/npm/releases/frozen.rs` runs the other examples, and checks members and options in browsers.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

import { settings } from "./instances/support.mjs";
import { programOf } from "./releases/api.js";
import { RELEASES, apiOf, copyExample } from "./releases/frozen.mjs";

/** It has a copy of today's package, React and TypeScript. */
const MODULES = fileURLToPath(new URL("../examples/node_modules", import.meta.url));

function newProject(t) {
  const project = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
  t.after(() => fs.rmSync(project, { recursive: true }));
  return project;
}

for (const release of RELEASES) {
  const api = apiOf(release);
  const entries = Object.entries(api.entries).map(([name, entry]) => [name, api.entries[entry.sameAs] ?? entry]);

  test(`the TypeScript examples and the types of ${release} compile`, (t) => {
    const project = newProject(t);
    for (const example of ["typescript", "poker"]) copyExample(release, example, `${project}/${example}`);
    fs.symlinkSync(MODULES, `${project}/node_modules`);
    const cwd = `${project}/typescript`;
    fs.writeFileSync(`${cwd}/src/api.ts`, programOf(entries));
    const tsc = spawnSync(process.execPath, [`${MODULES}/typescript/bin/tsc`], { cwd, encoding: "utf8" });
    assert.equal(tsc.status, 0, tsc.stdout + tsc.stderr);
  });

  test(`each entry has the exports of ${release}`, async () => {
    const { resolve } = createRequire(MODULES);
    for (const file of api.files) assert.ok(fs.existsSync(resolve(file)), file);
    for (const [name, { values }] of entries) {
      const entry = await import(pathToFileURL(resolve(name)));
      assert.deepEqual(values.filter((value) => typeof entry[value] !== "function"), [], name);
    }
  });
}

test("the cron example of 9b4f515e runs a tick, and exits on SIGTERM", { timeout: 120_000 }, async (t) => {
  const [cwd, { peers, data, secret }] = [newProject(t), await settings(1)];
  copyExample("9b4f515e", "cron", cwd);
  fs.writeFileSync(`${cwd}/package.json`, '{ "type": "module" }');
  fs.mkdirSync(`${cwd}/node_modules`);
  for (const [name, path] of [["paxoskv", "../pkg"], ["node-cron", "../node_modules/node-cron"]]) {
    fs.symlinkSync(fileURLToPath(new URL(path, import.meta.url)), `${cwd}/node_modules/${name}`);
  }
  const env = { PEERS: peers.join(), SECRET: secret, DATA: data };
  const job = spawn(process.execPath, ["job.js"], { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => job.kill("SIGKILL"));
  const [exited, awaited] = [once(job, "exit"), new Set(["ready", "runs tick"])];
  for await (const line of createInterface(job.stdout)) {
    if (awaited.delete(/ready|runs tick/.exec(line)?.[0]) && awaited.size === 0) job.kill("SIGTERM");
  }
  assert.deepEqual([...awaited], []);
  assert.deepEqual(await exited, [0, null]);
});
