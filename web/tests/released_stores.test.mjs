// The stores that releases wrote in Node: see `tests/compat/fixtures/javascript.md`.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { join as joinPeers } from "../pkg/node.js";
import { join } from "../pkg/paxoskv.js";
import { fakeStorage } from "./hooks/fakes.mjs";
import { settings } from "./instances/support.mjs";
import { check, fromJson } from "./releases/data.js";

const FIXTURES = new URL("../../tests/compat/fixtures/", import.meta.url);
const read = (name) => JSON.parse(fs.readFileSync(new URL(name, FIXTURES)));

async function opensWhole(options, expected) {
  const cluster = await join("bar", { clusterSize: 1, transport: [], seat: 1, ...options });
  assert.deepEqual(await check(cluster, expected).finally(() => cluster.leave()), []);
}

for (const release of ["ebff1d1", "25931697", "50c40b7e", "9b4f515e"]) {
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

test("the instances of 9b4f515e resume their stores at new addresses", { timeout: 180_000 }, async (t) => {
  const options = await settings(4);
  execFileSync("tar", ["-xzf", fileURLToPath(new URL("9b4f515e/node-instances.tar.gz", FIXTURES)), "-C", options.data]);
  const { expected, stores } = JSON.parse(fs.readFileSync(`${options.data}/expected.json`));
  const names = fs.readdirSync(options.data);
  const instances = await Promise.all(options.peers.map(() => joinPeers("jobs", options)));
  t.after(() => Promise.all(instances.map((instance) => instance.leave())));
  await Promise.all(instances.map((instance) => instance.ready()));
  assert.deepEqual(instances.map(({ seat }) => seat ?? 0).sort(), [0, 1, 2, 3]);
  assert.deepEqual((await instances[0].status()).seats.map(({ store }) => store), stores);
  assert.deepEqual(fs.readdirSync(options.data), names, "an instance has rejected its directory");
  assert.deepEqual(await check(instances[0], expected), []);
});
