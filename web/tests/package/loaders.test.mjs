// "paxoskv/node" from the npm tarball, with `require`, Jest and esbuild.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";

import { RUNTIMES, settings } from "../instances/support.mjs";
import { project, succeed, tool } from "./project.mjs";

const directory = await project("bundlers/jest");

const REQUIRE = 'const { join } = require("paxoskv/node");';
const IMPORT = 'import { join } from "paxoskv/node";';
const TAKE_LOCK = `
join("app", JSON.parse(process.env.OPTIONS)).then(async (cluster) => {
  await cluster.lock("job", () => console.log("held"));
  await cluster.leave();
});`;

function save(name, source) {
  writeFileSync(`${directory}/${name}`, source);
  return name;
}

async function takesLock(command, options) {
  assert.equal(await succeed(directory, command, { OPTIONS: JSON.stringify(options) }), "held\n");
}

test("require works where Node cannot require an ES module", async () => {
  const flags = process.features.require_module ? ["--no-experimental-require-module"] : [];
  await takesLock([process.execPath, ...flags, save("old.cjs", REQUIRE + TAKE_LOCK)], await settings(1));
});

const COMPARE = `
import("paxoskv/http").then(({ PaxosError }) => console.log(PaxosError === require("paxoskv/node").PaxosError));`;

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  const skip = name === "Node" && !process.features.require_module;
  test(`require and import share one error class in ${name}`, { skip }, async () => {
    assert.equal(await succeed(directory, [...runtime, save("both.cjs", COMPARE)]), "true\n");
  });
}

for (const [format, extension] of Object.entries({ esm: "mjs", cjs: "cjs" })) {
  test(`esbuild's ${format} bundle runs without node_modules`, async () => {
    const options = await settings(1);
    const bundle = `${options.data}/bundle.${extension}`;
    const flags = ["--bundle", "--platform=node", `--format=${format}`, `--outfile=${bundle}`, "--log-level=warning"];
    const entry = save(`app.${extension}`, (format === "esm" ? IMPORT : REQUIRE) + TAKE_LOCK);
    assert.equal(await succeed(directory, [tool("esbuild"), entry, ...flags]), "");
    await takesLock([process.execPath, bundle], options);
  });
}

test("Jest needs no configuration, and exits", async () => {
  const { peers, data } = await settings();
  // Jest keeps its cache in the temporary directory.
  const printed = await succeed(directory, [tool("jest")], { PEERS: peers.join(), TMPDIR: data });
  assert.match(printed, /Tests: +3 passed/);
  assert.doesNotMatch(printed, /did not exit|Cannot log after|torn down/);
});

test("TypeScript finds the types from CommonJS", async () => {
  const source = `
    import { subscribe } from "paxoskv/messages";
    import { type Instance, PaxosError, join } from "paxoskv/node";
    export const joining: Promise<Instance> = join("app", { peers: "localhost:7401" });
    joining.then((cluster) => subscribe(cluster, () => {}), (error) => error instanceof PaxosError && error.code);`;
  const flags = ["--module", "node16", "--strict", "--noEmit", "--ignoreConfig"];
  await succeed(directory, [tool("tsc"), ...flags, save("typed.cts", source)]);
});
