// The Durable Object storage and the examples of releases, with today's package.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { afterEach, test } from "node:test";

import { programOf } from "../releases/api.js";
import { apiOf, copyExample } from "../releases/frozen.mjs";
import { Probe } from "./probe.mjs";
import { Nodes, Runtime, SECRET, TOKEN, bundle, eventually, killAll, newDirectory, path, run } from "./runtime.mjs";

afterEach(killAll);

/** Starts the seats of a frozen example, and puts a key. */
async function serves(release, example, seats, { query = "", env = {} }) {
  const project = newDirectory();
  copyExample(release, "workers", project);
  mkdirSync(`${project}/node_modules`);
  symlinkSync(path("../../pkg"), `${project}/node_modules/paxoskv`);
  const runtime = new Runtime(bundle(`${project}/${example}/worker.js`), { env: { API_TOKEN: TOKEN, ...env } });
  await runtime.start();
  for (const seat of seats) await runtime.request("PUT", `/seats/${seat}${query}`);
  await eventually(async () => assert.equal((await runtime.request("GET", "/seats/3")).state, "voting"));
  assert.equal((await runtime.request("PUT", "/keys/k", "v")).won, true);
}

for (const release of ["ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"]) {
  test(`three objects of ${release} resume their seats, and have all data`, async () => {
    const probe = new Probe({ objects: true, sessionGrace: 60_000 });
    await run("tar", ["-xzf", path(`../../../tests/compat/fixtures/${release}/objects.tar.gz`), "-C", probe.directory]);
    await probe.start();
    await Promise.all([1, 2, 3].map((seat) => probe.reaches(seat, "voting")));
    assert.deepEqual(await probe.do("check", JSON.parse(readFileSync(`${probe.directory}/expected.json`))), []);
  });
}

for (const release of ["ebff1d1", "25931697", "50c40b7e", "9b4f515e"]) {
  test(`the entry has the names of ${release}`, async () => {
    const [cwd, { workerd }] = [newDirectory(), apiOf(release)];
    symlinkSync(path("../../node_modules"), `${cwd}/node_modules`);
    writeFileSync(`${cwd}/api.ts`, programOf([[path("../../pkg/workerd.js"), workerd]]));
    writeFileSync(`${cwd}/tsconfig.json`, JSON.stringify({ extends: path("tsconfig.json"), include: ["api.ts"] }));
    const { stdout, code } = await run(path("../../node_modules/.bin/tsc"), [], { cwd }).catch((error) => error);
    assert.equal(code, undefined, stdout);
  });
}

// Later releases have the same examples.
for (const release of ["ebff1d1", "25931697"]) {
  test(`${release}'s example of three objects runs`, () =>
    serves(release, "three-objects", [1, 2, 3], { query: "?bootstrap" }));

  test(`${release}'s example of a third vote runs`, async () => {
    const { options } = await Nodes.start();
    await serves(release, "third-vote", [3], { env: { NODES: options.ws.join(), CLUSTER_SECRET: SECRET } });
  });
}
