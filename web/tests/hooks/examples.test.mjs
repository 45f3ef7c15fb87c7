// The examples of docs/reference/stores-and-transports.md.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";

const cwd = new URL("../../examples/members/", import.meta.url);
const env = { ...process.env, DENO_NO_UPDATE_CHECK: "1" };
const run = (program, ...words) => execFileSync(program, words, { cwd, env, encoding: "utf8", timeout: 300_000 });
const read = (path) => readFileSync(new URL(path, cwd), "utf8");
const page = read("../../../docs/reference/stores-and-transports.md");

test("the page shows how the example hooks are checked", () => {
  const blocks = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code);
  assert.deepEqual(blocks, [read("hooks/check.mjs")]);
});

test("three threads agree over MessagePorts, and survive the loss of one", () => {
  assert.equal(run(process.execPath, "hooks/cluster.mjs"), /```text\n(.*?)```/s.exec(page)[1]);
});

// Node has SQLite only from version 22 on.
test("the example hooks keep their contracts", () => {
  assert.match(run("../node_modules/.bin/deno", "run", "--allow-all", "hooks/check.mjs"), /keep their contracts/);
});

test("the examples pass strict tsc", () => {
  const options = "--allowJs --checkJs --strict --noEmit --skipLibCheck --module nodenext --types node".split(" ");
  assert.equal(run("../node_modules/.bin/tsc", ...options, "hooks/cluster.mjs", "hooks/check.mjs"), "");
});
