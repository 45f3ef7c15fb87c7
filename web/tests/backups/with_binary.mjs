// Backups and stores that pass between Node and the binary. `tests/e2e/npm/native/backups.rs` runs this.

import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";

import { join } from "../../pkg/node.js";
import { Directory } from "../../pkg/node/directory.js";
import { checksum } from "../../pkg/node/checksum.js";
import { fs as disk } from "../../pkg/node/disk/fs.js";
import { LogFile, hasHeader } from "../../pkg/storage/log_file.js";
import { parseV1 } from "../../pkg/storage/log_file_v1.js";
import { sealsBy } from "../../pkg/storage/seal.js";
import { settings, until } from "../instances/support.mjs";
import { LIMIT, directory, fixture, leave, ready, released, start, token, warnings } from "./support.mjs";

const PROGRAM = process.env.PAXOSKV_TEST_PROGRAM;
const cli = async (...given) => (await promisify(execFile)(PROGRAM, given)).stdout;
const fromStores = async (...stores) => cli("restore", "--from-stores", ...stores, "--data", await directory());

const { file: BACKUP } = await released("9b4f515e");
const hasData = async (cluster) => assert.equal((await cluster.get("plain/1")).value.n, 1);

/** Options whose `data` has a restored store of the cluster `bar` in `1`. */
async function restored(count = 1) {
  const options = await settings(count);
  await cli("restore", BACKUP, "--data", `${options.data}/1`);
  return options;
}

/** The entries in the store that an instance gets there. */
async function storeIn(parent, name = "bar") {
  const { directory } = await Directory.choose(parent, name);
  return directory.readStore().finally(() => directory.close());
}

/** Runs a native node on the store in `1`. */
function startNative(t, { data, peers }) {
  const given = ["node", "1", "--cluster", "bar", "--data", `${data}/1`, "--listen", peers[0]];
  const child = spawn(PROGRAM, given, { stdio: "ignore" });
  const exited = once(child, "exit");
  const stop = () => (child.kill("SIGKILL"), exited);
  t.after(stop);
  return { stop, exited };
}

test("the binary restores Node's backup, and three instances serve that store", LIMIT, async (t) => {
  const warned = warnings(t);
  const [[old], options] = [await start(t, "jobs", await settings(1)), await settings()];
  const [file, large] = [`${await directory()}/monday`, "x".repeat(300_000)];
  // Several pages, and several segments.
  for (let key = 0; key < 6; key++) await old.put(key, large + key);
  const before = await token(old);
  await old.backup(file);
  await old.leave();
  assert.match(await cli("restore", file, "--data", `${options.data}/1`), /^6 keys/);
  for (const round of ["adopted", "restarted"]) {
    const all = await start(t, "jobs", options, options, options);
    await ready(all);
    assert.deepEqual(all.map(({ seat }) => seat).sort(), [1, 2, 3]);
    for (const cluster of all) assert.equal((await cluster.get(5)).value, large + 5);
    assert((await token(all[0])) > Math.max(before, 2 ** 50));
    await all[0].put(round, true);
    assert.equal((await all[1].get("adopted")).value, true);
    await leave(all);
  }
  assert.equal(warned().match(/has adopted the restored store/g).length, 1);
});

test("the binary reads the directories of stopped instances, and changes nothing", LIMIT, async (t) => {
  warnings(t);
  const options = await settings(1);
  const [cluster] = await start(t, "jobs", options);
  await cluster.put("kept", "precious");
  const places = ["", "/node-1", "/node-1/store"].map((place) => options.data + place);
  for (const place of places) await assert.rejects(fromStores(place), /in use by another process/);
  await cluster.leave();
  const archive = () => execFileSync("tar", ["-c", "--sort=name", "-C", options.data, "."], { maxBuffer: Infinity });
  const before = archive();
  // Each waits for the session grace.
  for (const printed of await Promise.all(places.map((place) => fromStores(place)))) assert.match(printed, /^1 key;/);
  assert(archive().equals(before));

  // The restored store may also be the `data` directory itself.
  const next = await settings(1);
  await cli("restore", "--from-stores", options.data, "--data", next.data);
  assert.equal((await (await start(t, "jobs", next))[0].get("kept")).value, "precious");
});

test("the binary reads the stores of every release", { timeout: 240_000 }, async () => {
  const releases = ["32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"];
  const stores = releases.map((release) => fixture(`${release}/file-store`));
  for (const release of ["9b4f515e", "f597ab10"]) {
    const parent = await directory();
    execFileSync("tar", ["-xzf", fixture(`${release}/node-instances.tar.gz`), "-C", parent]);
    stores.push(parent, `${parent}/node-2`);
  }
  for (const store of stores) assert.match(await cli("inspect", store, "--list"), /^text$/m);
  // Most have a TTL lock that is held, and so take a minute.
  for (const printed of await Promise.all(stores.map((store) => fromStores(store)))) {
    assert.match(printed, /^[1-9]\d* keys/);
  }
});

for (const release of ["32a7b04", "9b4f515e"]) {
  test(`the binary and JavaScript agree on what is torn or damaged in a log of ${release}`, LIMIT, async () => {
    const [store, whole] = [await directory(), fs.readFileSync(fixture(`${release}/file-store/log-2`))];
    const parse = (bytes, seals = sealsBy(checksum)) =>
      hasHeader(bytes) ? new LogFile(seals).parse(bytes, Error) : parseV1(bytes, seals, Error);
    const end = whole.findLastIndex(Boolean) + 1;
    const outcomes = new Set();
    for (const at of [9, 30, 600, end >> 1, end - 700, end - 30, end - 3]) {
      const sector = at - (at % 512);
      for (const [harm, bytes] of Object.entries({
        flip: Buffer.from(whole).fill(whole[at] ^ 1, at, at + 1),
        tear: Buffer.from(whole).fill(0, at),
        gap: Buffer.from(whole).fill(0, sector, Math.min(sector + 512, whole.length)),
        cut: whole.subarray(0, at),
      })) {
        fs.writeFileSync(`${store}/log-2`, bytes);
        const inJs = await (async () => parse(bytes))().then(() => "read", ({ message }) => message);
        const native = await cli("inspect", store).then(() => "read", ({ stderr }) => /log-2 (.*);/.exec(stderr)?.[1]);
        assert.equal(native, inJs, `${harm} at ${at}`);
        outcomes.add(inJs === "read");
      }
    }
    assert.equal(outcomes.size, 2);
    fs.writeFileSync(`${store}/log-2`, whole);
    fs.writeFileSync(`${store}/opened-3`, "");
    await assert.rejects(fromStores(store), /log-3 is missing/);
  });
}

test("an adopted store runs nowhere else", LIMIT, async (t) => {
  warnings(t);
  const options = await restored();
  const [cluster] = await start(t, "bar", options);
  await hasData(cluster);
  await cluster.leave();
  fs.rmSync(`${options.data}/node-1`, { recursive: true });
  assert.deepEqual(await storeIn(options.data), []);

  startNative(t, options);
  await until(t, () => fs.existsSync(`${options.data}/1/taken-out`));
  await assert.rejects(cli("get", "plain/1", "--cluster", "bar", "--at", options.peers[0], "--timeout", "1s"));
});

test("a store on which a native node has run is only joined", LIMIT, async (t) => {
  const warned = warnings(t);
  const [options, own] = [await restored(), await settings(1)];
  const isLeft = async (parent) => {
    assert.deepEqual(await storeIn(parent), []);
    assert(warned().includes(`${parent}/1 has the data of a native node`));
  };
  const native = startNative(t, options);
  await until(t, () => cli("get", "plain/1", "--cluster", "bar", "--at", options.peers[0]).catch(() => false));
  await isLeft(options.data);
  await native.stop();

  // This one is still in its first opening, like a restored store.
  execFileSync("tar", ["-xzf", fixture("9b4f515e/cluster.tar.gz"), "-C", own.data, "--strip=1", "9b4f515e/1"]);
  await isLeft(own.data);
});

test("a native node that starts during an adoption keeps the store", LIMIT, async (t) => {
  warnings(t);
  const [options, { rename }] = [await restored(), disk];
  t.mock.method(disk, "rename", async (from, to) => {
    if (to.endsWith(".log")) {
      startNative(t, options);
      await until(t, () => fs.existsSync(to));
    }
    return rename(from, to);
  });
  assert.deepEqual(await storeIn(options.data), []);
  assert.match(await cli("get", "plain/1", "--cluster", "bar", "--at", options.peers[0]), /"n":1/);
});

test("a restored store that is damaged, unfinished or not alone is not adopted", LIMIT, async (t) => {
  const warned = warnings(t);
  const refuses = async ({ data }, name, why) => {
    assert.deepEqual(await storeIn(data, name), []);
    assert.match(warned(), why);
  };
  const [other, damaged, twice, unfinished] = [await restored(), await restored(), await restored(), await settings(1)];
  await refuses(other, "shop", /it belongs to cluster "bar"/);
  await hasData((await start(t, "bar", other))[0]);

  const segment = `${damaged.data}/1/store-000001-000001.log`;
  fs.writeFileSync(segment, fs.readFileSync(segment).fill(7, 600, 608));
  await refuses(damaged, "bar", /cannot adopt that store: .* is damaged/);
  const [huge, large] = [await restored(), await restored()];
  fs.writeFileSync(`${huge.data}/1/store-000001-000001.log`, "");
  fs.truncateSync(`${huge.data}/1/store-000001-000001.log`, 2 ** 40);
  await refuses(huge, "bar", new RegExp(`cannot adopt that store: ${huge.data}.* is damaged`));

  await assert.rejects(Directory.choose(large.data, "bar", 1000), { code: "Storage", message: /exceeds .* quota/ });
  await hasData((await start(t, "bar", large))[0]);

  await cli("restore", BACKUP, "--data", `${twice.data}/2`);
  await refuses(twice, "bar", new RegExp(`${twice.data}/1 has the data of a native node`));

  await assert.rejects(cli("restore", `${BACKUP}.missing`, "--data", `${unfinished.data}/1`));
  await assert.rejects(join("bar", unfinished), { code: "Storage", message: /did not finish/ });

  const used = await settings(1);
  await (await start(t, "bar", used))[0].put("newer", 1);
  await cli("restore", BACKUP, "--data", `${used.data}/1`);
  await refuses(used, "bar", new RegExp(`${used.data}/1 has the data of a native node`));
});

test("an interrupted adoption is completed once, and keeps a native node out", LIMIT, async (t) => {
  warnings(t);
  const template = await restored();
  for (let [step, hasCrashed] = [0, true]; hasCrashed; step++) {
    const options = await settings(1);
    fs.cpSync(template.data, options.data, { recursive: true });
    let left = step;
    const mocks = ["rename", "rm", "mkdir", "writeFile"].map((name) => {
      const real = disk[name];
      const isAfter = (path) => !/lock-\d+$/.test(path) && left-- <= 0;
      return t.mock.method(disk, name, (...given) => (isAfter(given[0]) ? Promise.reject(Error()) : real(...given)));
    });
    const opened = await Directory.choose(options.data, "bar").catch(() => undefined);
    mocks.forEach(({ mock }) => mock.restore());
    await opened?.directory.close();
    hasCrashed = !opened;
    const names = fs.readdirSync(`${options.data}/1`);
    if (names.includes("store-000002-000001.log") && !names.includes("taken-out.new")) {
      assert.equal((await startNative(t, options).exited)[0], 1);
    }
    const again = await Directory.choose(options.data, "bar");
    await again.directory.close();
    assert.match(await cli("inspect", `${options.data}/node-1`, "--list"), /^plain\/1$/m, `step ${step}`);
    assert(!fs.readdirSync(`${options.data}/node-1`).some((name) => name.startsWith("adopting")));
  }
});
