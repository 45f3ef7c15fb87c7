// The whole programs of docs/reference/javascript.md print what that page says.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { promisify } from "node:util";

const ENTRY = new URL("../../pkg/node.js", import.meta.url);
const page = await readFile(new URL("../../../docs/reference/javascript.md", import.meta.url), "utf8");
const programs = [...page.matchAll(/```js\n\/\/ (\S+\.mjs)\n([^]*?)```\n(?:\n```text\n([^]*?)```)?/g)];
assert.notEqual(programs.length, 0);

for (const [, name, code, printed] of programs) {
  test(`the reference's ${name} prints its output`, { timeout: 120_000 }, async (t) => {
    const cwd = await mkdtemp(`${tmpdir()}/paxoskv-`);
    t.after(() => rm(cwd, { recursive: true }));
    await writeFile(`${cwd}/${name}`, code.replace("paxoskv/node", ENTRY.href));
    const { stdout } = await promisify(execFile)(process.execPath, [name], { cwd, signal: t.signal });
    assert.equal(stdout, printed);
  });
}
