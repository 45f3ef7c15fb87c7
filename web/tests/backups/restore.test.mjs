// `restoreFrom`. `core/tests/nodes/instances/restoring.rs` has the crashes.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { openBackup } from "../../pkg/node/backup/read.js";
import { settings, until } from "../instances/support.mjs";
import { LIMIT, directory, leave, ready, released, start, token, warnings } from "./support.mjs";

const TTL = 3_600_000;

/** A backup of the cluster `jobs`, in which `kept` has this value and a TTL. */
async function backupOf(t, value) {
  const [[cluster], file] = [await start(t, "jobs", await settings(1)), `${await directory()}/monday`];
  await cluster.set("kept", value, { ttl: TTL });
  await cluster.backup(file);
  await cluster.leave();
  return file;
}

async function assertOneCluster(all, value) {
  await ready(all);
  assert.deepEqual(all.map(({ seat }) => seat).sort(), [1, 2, 3]);
  for (const cluster of all) assert.equal((await cluster.get("kept"))?.value, value);
}

test("the same option restores once, however the instances restart or are replaced", LIMIT, async (t) => {
  const warned = warnings(t);
  const { peers, secret } = await settings();
  const common = { peers, secret, autoReplace: 1000, restoreFrom: await backupOf(t, "old") };
  const options = await Promise.all(peers.map(async (listen) => ({ ...common, listen, data: await directory() })));
  let all = await start(t, "jobs", ...options);
  await assertOneCluster(all, "old");
  assert((await token(all[2])) > 2 ** 50);
  assert.equal(warned().match(/has restored the cluster/g).length, 1);
  assert.doesNotMatch(warned(), /does not restore/);
  await all[1].set("kept", "new", { ttl: TTL });

  // The first instance is the one that has restored. Its successor starts before the others.
  await leave(all);
  fs.rmSync(options[0].data, { recursive: true });
  all = await start(t, "jobs", options[0]);
  await assert.rejects(all[0].get("kept", { timeout: 500 }), { code: /^(NoQuorum|Timeout)$/ });
  // An instance with a cluster needs no file.
  fs.rmSync(common.restoreFrom);
  all.push(...(await start(t, "jobs", options[1], options[2])));
  await assertOneCluster(all, "new");
  assert.match(warned(), /directory has a cluster, so it does not restore/);
  assert.match(warned(), /the cluster exists, so this instance joins it/);
});

for (const mode of [{}, { memory: true, data: undefined, elastic: true }]) {
  test(`the option of the last instance is enough, with ${JSON.stringify(mode)}`, LIMIT, async (t) => {
    warnings(t);
    const [options, restoreFrom] = [{ ...(await settings()), ...mode }, await backupOf(t, 1)];
    const each = options.peers.map((listen, at) => ({ ...options, listen, ...(at === 2 && { restoreFrom }) }));
    await assertOneCluster(await start(t, "jobs", ...each), 1);
  });
}

test("instances with different backups wait", LIMIT, async (t) => {
  const [warned, options] = [warnings(t), await settings(2)];
  const files = [await backupOf(t, 1), await backupOf(t, 2)];
  const all = await start(t, "jobs", ...files.map((restoreFrom) => ({ ...options, restoreFrom })));
  await Promise.race([ready(all).catch(() => {}), until(t, () => warned().includes("is another backup"))]);
  assert.doesNotMatch(warned(), /has restored/);
});

test("a backup that is unusable creates no cluster", LIMIT, async (t) => {
  warnings(t);
  const [options, restoreFrom] = [await settings(1), await backupOf(t, 1)];
  const [whole, file] = [fs.readFileSync(restoreFrom), `${restoreFrom}.bad`];
  const refuses = (more, message, name = "jobs") => assert.rejects(join(name, { ...options, ...more }), { message });
  await refuses({ restoreFrom: file }, /monday.bad: it does not exist/);
  await refuses({ restoreFrom: options.data }, /not a regular file/);
  await refuses({ restoreFrom }, /a backup of cluster "jobs", not "shop"/, "shop");
  await refuses({ restoreFrom, noBootstrap: true }, /remove `noBootstrap`/);
  await assert.rejects(openBackup(restoreFrom, "jobs", 500), { code: "Storage", message: /exceeds .* quota of 400 b/ });
  for (const [bytes, message] of [
    ["", /not a backup/],
    [whole.subarray(0, 25 + whole.readUInt32BE(17)), /truncated/],
    [whole.subarray(0, -1), /truncated/],
    [Buffer.from(whole).fill(whole.at(-3) ^ 1, whole.length - 3, whole.length - 2), /wrong checksum/],
    [Buffer.from(whole).fill(255, 17, 18), /invalid length/],
    [Buffer.concat([whole, Buffer.of(0)]), /trailing data/],
  ]) {
    fs.writeFileSync(file, bytes);
    await refuses({ restoreFrom: file }, message);
  }
  assert.equal((await (await start(t, "jobs", { ...options, restoreFrom }))[0].get("kept")).value, 1);
});

test("a backup that changes before it is restored stops its instance", LIMIT, async (t) => {
  warnings(t);
  const [options, restoreFrom] = [await settings(2), await backupOf(t, 1)];
  const [first] = await start(t, "jobs", { ...options, restoreFrom });
  fs.renameSync(await backupOf(t, 2), restoreFrom);
  await start(t, "jobs", options);
  assert.match((await first.closed).message, /it has changed/);
});

for (const release of ["32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"]) {
  test(`a backup of ${release} is restored whole`, LIMIT, async (t) => {
    warnings(t);
    const { file, expected } = await released(release);
    const [cluster] = await start(t, "bar", { ...(await settings(1)), restoreFrom: file });
    for (const { key, bucket, value, generation } of expected.keys.filter((key) => "value" in key)) {
      // The keys are written as the command line takes them.
      const found = await cluster.get(/^([[{]|\d+$)/.test(key) ? JSON.parse(key) : key, { bucket });
      assert.deepEqual([found?.value, found?.generation], [value, generation], key);
    }
    assert((await token(cluster)) > 2 ** 50);
  });
}
