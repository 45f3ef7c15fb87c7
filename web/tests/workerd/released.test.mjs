// The Durable Object storage of releases, with today's package.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { afterEach, test } from "node:test";

import { Probe } from "./probe.mjs";
import { killAll, path, run } from "./runtime.mjs";

afterEach(killAll);

for (const release of ["ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"]) {
  test(`three objects of ${release} resume their seats, and have all data`, async () => {
    const probe = new Probe({ objects: true, sessionGrace: 60_000 });
    await run("tar", ["-xzf", path(`../../../tests/compat/fixtures/${release}/objects.tar.gz`), "-C", probe.directory]);
    await probe.start();
    await Promise.all([1, 2, 3].map((seat) => probe.reaches(seat, "voting")));
    assert.deepEqual(await probe.do("check", JSON.parse(readFileSync(`${probe.directory}/expected.json`))), []);
  });
}
