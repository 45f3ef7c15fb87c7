// Checks the source files that are not exempt with strict tsc.
//
// They import exempt files, which tsc then checks too and cannot be told to skip. Its errors in those are dropped.

import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { EXEMPT } from "./exempt.js";

const SOURCE_DIRECTORIES = ["bench/js", "web/js", "web/www"];
/** Only these may use the modules and globals of Node. */
const FOR_NODE = /^(web\/js\/node|bench\/js\/(instances|quota))[./]/;
const OPTIONS = [
  ["--allowJs", "--checkJs", "--strict", "--noUncheckedIndexedAccess", "--noEmit", "--pretty", "false"],
  ["--target", "es2023", "--module", "esnext", "--moduleResolution", "bundler"],
  ["--lib", "esnext,dom,dom.asynciterable"],
].flat();

const root = fileURLToPath(new URL("../..", import.meta.url));
const files = SOURCE_DIRECTORIES.flatMap((directory) =>
  readdirSync(`${root}/${directory}`, { recursive: true }).map((name) => `${directory}/${name.replaceAll("\\", "/")}`),
).filter((file) => /\.[mc]?js$/.test(file) && !EXEMPT.includes(file));

const tsc = fileURLToPath(new URL("../node_modules/typescript/bin/tsc", import.meta.url));

function check(group, ...options) {
  const run = spawnSync(process.execPath, [tsc, ...OPTIONS, ...options, ...group], { cwd: root, encoding: "utf8" });
  // An error starts at the left margin, and its further lines are indented.
  const all = `${run.stdout}${run.stderr}`.split(/\n(?=\S)/).filter((error) => error.trim() !== "");
  if (run.status !== 0 && all.length === 0) return [`tsc failed: ${run.error ?? run.signal ?? run.status}`];
  return all.filter((error) => !EXEMPT.some((file) => error.startsWith(`${file}(`)));
}

const forNode = files.filter((file) => FOR_NODE.test(file));
const errors = [
  ...check(files.filter((file) => !forNode.includes(file))),
  ...check(forNode, "--types", "node", "--typeRoots", "web/node_modules/@types"),
];

if (errors.length > 0) {
  console.error(errors.join("\n"));
  process.exitCode = 1;
} else {
  console.log(`${files.length} source files pass strict tsc`);
}
