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
import { settings, until } from "./instances/support.mjs";
import { check, fromJson } from "./releases/data.js";

const FIXTURES = new URL("../../tests/compat/fixtures/", import.meta.url);
const read = (name) => JSON.parse(fs.readFileSync(new URL(name, FIXTURES)));

async function opensWhole(options, expected) {
  const cluster = await join("bar", { clusterSize: 1, transport: [], seat: 1, ...options });
  assert.deepEqual(await check(cluster, expected).finally(() => cluster.leave()), []);
}

for (const release of ["ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"]) {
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

const LIMIT = { timeout: 180_000 };

/** Unpacks an archive of instances' directories, and returns options with new addresses for them. */
async function unpack(archive, count) {
  const options = await settings(count);
  execFileSync("tar", ["-xzf", fileURLToPath(new URL(archive, FIXTURES)), "-C", options.data]);
  return { options, ...JSON.parse(fs.readFileSync(`${options.data}/expected.json`)) };
}

/** Starts all instances, and waits until they are ready and three of them have seats. */
async function start(t, options) {
  const instances = await Promise.all(options.peers.map(() => joinPeers("jobs", options)));
  t.after(() => Promise.all(instances.map((instance) => instance.leave())));
  await Promise.all(instances.map((instance) => instance.ready()));
  await until(t, () => instances.filter(({ seat }) => seat).length === 3);
  return instances;
}

const storesOf = async (instance) => (await instance.status()).seats.map(({ store }) => store);

for (const release of ["9b4f515e", "f597ab10"]) {
  test(`the instances of ${release} resume their stores at new addresses`, LIMIT, async (t) => {
    const { options, expected, stores } = await unpack(`${release}/node-instances.tar.gz`, 4);
    const names = fs.readdirSync(options.data);
    const instances = await start(t, options);
    assert.deepEqual(instances.map(({ seat }) => seat ?? 0).sort(), [0, 1, 2, 3]);
    assert.deepEqual(await storesOf(instances[0]), stores);
    assert.deepEqual(fs.readdirSync(options.data), names, "an instance has rejected its directory");
    assert.deepEqual(await check(instances[0], expected), []);
  });
}

// Each of these clusters has one seat, and grows to three. The record of its first directory has format 2.
for (const kind of ["elastic", "recovered", "restored"]) {
  test(`the ${kind} instances of f597ab10 resume their cluster`, LIMIT, async (t) => {
    const { options, expected, stores } = await unpack(`f597ab10/node-${kind}.tar.gz`, 3);
    const [instance] = await start(t, { ...options, elastic: kind === "elastic" });
    assert.equal((await storesOf(instance))[0], stores[0]);
    assert.equal(fs.existsSync(`${options.data}/node-4`), false, "an instance has rejected its directory");
    assert.equal((await instance.get("count")).value, 1, "the key from before the cluster changed");
    assert.deepEqual(await check(instance, expected), []);
  });
}
