// The files that a bundler emits for a page.

import assert from "node:assert/strict";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { project, succeed, tool, web } from "./project.mjs";

test("Vite emits only the WebAssembly of the entry for tabs", async () => {
  const directory = await project("bundlers/hot");
  writeFileSync(`${directory}/index.html`, '<script type="module" src="/page.js"></script>');
  writeFileSync(`${directory}/page.js`, 'import { join } from "paxoskv"; join("app");');
  await succeed(directory, [tool("vite"), "build"]);
  const modules = readdirSync(`${directory}/dist/assets`).filter((name) => name.endsWith(".wasm"));
  assert.equal(modules.length, 1, String(modules));
  assert(readFileSync(`${directory}/dist/assets/${modules[0]}`).equals(readFileSync(web("pkg/paxoskv_bg.wasm"))));
});
