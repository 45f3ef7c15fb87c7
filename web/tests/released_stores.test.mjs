// The stores that releases wrote in Node: see `tests/compat/fixtures/javascript.md`.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";

import { join } from "../pkg/paxoskv.js";
import { fakeStorage } from "./hooks/fakes.mjs";
import { check, fromJson } from "./releases/data.js";

const FIXTURES = new URL("../../tests/compat/fixtures/", import.meta.url);
const read = (name) => JSON.parse(fs.readFileSync(new URL(name, FIXTURES)));

async function opensWhole(options, expected) {
  const cluster = await join("bar", { clusterSize: 1, transport: [], seat: 1, ...options });
  assert.deepEqual(await check(cluster, expected).finally(() => cluster.leave()), []);
}

for (const release of ["ebff1d1", "25931697", "50c40b7e"]) {
  test(`a file store of ${release} opens whole`, async (t) => {
    const data = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
    t.after(() => fs.rmSync(data, { recursive: true }));
    fs.cpSync(new URL(`${release}/file-store`, FIXTURES), data, { recursive: true });
    await opensWhole({ data }, read(`${release}/file-store.json`).expected);
  });

  test(`a custom store of ${release} opens whole`, async () => {
    const { expected, disk } = read(`${release}/custom-store.json`);
    await opensWhole({ storage: fakeStorage((store) => void Object.assign(store.disk, fromJson(disk))) }, expected);
  });
}
