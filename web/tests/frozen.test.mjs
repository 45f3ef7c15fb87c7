// Today's package against the TypeScript examples and the API lists of each release in `tests/compat/frozen`.
// `tests/e2e/npm/releases/frozen.rs` runs the other examples, and checks members and options in browsers.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

import { programOf } from "./releases/api.js";

const FROZEN = fileURLToPath(new URL("../../tests/compat/frozen", import.meta.url));
/** It has a copy of today's package, React and TypeScript. */
const MODULES = fileURLToPath(new URL("../examples/node_modules", import.meta.url));

for (const release of ["c282ff8", "32a7b04", "ebff1d1", "25931697", "50c40b7e"]) {
  const api = JSON.parse(fs.readFileSync(`${FROZEN}/${release}/javascript/api.json`));
  const entries = Object.entries(api.entries).map(([name, entry]) => [name, api.entries[entry.sameAs] ?? entry]);

  test(`the TypeScript examples and the types of ${release} compile`, (t) => {
    const project = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
    t.after(() => fs.rmSync(project, { recursive: true }));
    fs.cpSync(`${FROZEN}/${release}/javascript`, project, { recursive: true });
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
