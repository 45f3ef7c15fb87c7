// The store that the worker thread writes, and its rewrites.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import fs from "node:fs";
import promises from "node:fs/promises";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { checksum } from "../../pkg/node/checksum.js";
import { Log } from "../../pkg/node/disk/log.js";
import { Store } from "../../pkg/node/disk/store.js";
import { Memory } from "../../pkg/node/memory.js";
import { Files } from "../../pkg/storage/files.js";
import { batch, put, recordsAfter, replay } from "./batches.mjs";
import { settings } from "./support.mjs";

const LIMIT = { timeout: 120_000 };

const fresh = async () => `${(await settings(0)).data}/store`;
const logOf = (directory) => `${directory}/${fs.readdirSync(directory).find((name) => name.startsWith("log-"))}`;

async function using(store, work) {
  try {
    await store.open();
    return await work(store);
  } finally {
    store.close();
  }
}

const recordsIn = (store) => using(store, async () => replay(await store.read()));

/** A log in this thread. `intercept` gets each file that it opens. */
function intercepted(directory, intercept, warnings = []) {
  const open = async (path, ...rest) => intercept(await promises.open(path, ...rest), path);
  return new Log({ ...promises, open }, directory, { warn: (text) => warnings.push(text), fail() {} });
}

test("rewrites keep the log small, and every batch that was written meanwhile", LIMIT, async () => {
  const [directory, count] = [await fresh(), 1200];
  let [written, largest] = [0, 0];
  await using(new Store(directory), async (store) => {
    for (let n = 0; n < count; n++) {
      written += batch(n).length;
      await store.write([batch(n)], false);
      largest = Math.max(largest, fs.statSync(logOf(directory)).size);
    }
    assert.deepEqual(replay(await store.read()), recordsAfter(count));
  });
  assert.ok(largest < written / 2, `${largest} of ${written} bytes`);
  // The other entries read the whole file at once.
  assert.deepEqual(await recordsIn(new Files(directory, checksum)), recordsAfter(count));
});

test("a batch waits while the rewritten log takes the place of the old one", LIMIT, async () => {
  const directory = await fresh();
  let [files, count] = [0, 0];
  const steps = new EventEmitter();
  const log = intercepted(directory, (file, path) => {
    if (!path.includes("/new-") || ++files === 1) return file;
    const sync = file.sync.bind(file);
    // The new log is complete by now. This leaves a batch the time to go to the old one.
    return Object.assign(file, { sync: () => (steps.emit("copied"), sleep(300).then(sync)) });
  });
  await using(log, async () => {
    const copied = once(steps, "copied");
    while (files < 2) await log.write([batch(count++)], false);
    await copied;
    await log.write([batch(count++)], false);
    await log.read();
  });
  assert.deepEqual(await recordsIn(new Store(directory)), recordsAfter(count));
});

test("a rewrite that finds the disk full leaves the log as it was", LIMIT, async () => {
  const [directory, warnings] = [await fresh(), []];
  let [files, count] = [0, 0];
  const full = () => Promise.reject(Object.assign(new Error("ENOSPC"), { code: "ENOSPC" }));
  const fill = (file, path) => (path.includes("/new-") && ++files > 1 ? Object.assign(file, { sync: full }) : file);
  await using(intercepted(directory, fill, warnings), async (log) => {
    while (warnings.length === 0) await log.write([batch(count++)], false);
    await log.write([batch(count++)], false);
  });
  assert.match(warnings[0], /cannot rewrite .*log-1: the disk is full/);
  assert.deepEqual(await recordsIn(new Store(directory)), recordsAfter(count));
});

test("a kill during a rewrite loses no acknowledged batch", LIMIT, async () => {
  const [directory, script] = [await fresh(), fileURLToPath(new URL("writer.mjs", import.meta.url))];
  const child = spawn(process.execPath, [script, directory], { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  let count = 0;
  for await (const line of createInterface(child.stdout)) {
    count = Number(line);
    if (fs.existsSync(`${directory}/new-1`)) child.kill("SIGKILL");
  }
  await closed;
  const found = await recordsIn(new Store(directory));
  const stored = found.get("count").readUInt32LE();
  assert.ok(stored >= count, `${stored} of ${count} batches`);
  assert.deepEqual(found, recordsAfter(stored));
});

test("reading in slices accepts and refuses the same files as reading at once", LIMIT, async () => {
  const directory = await fresh();
  await using(new Store(directory), async (store) => {
    for (const size of [300, 200_000, 70_000, 1400]) await store.write([put(`${size}`, size, 1)], false);
  });
  const bytes = fs.readFileSync(logOf(directory));
  const end = bytes.findLastIndex(Boolean) + 1;
  const outcomes = new Set();
  const outcome = async (changed, make) => {
    const copy = await fresh();
    fs.mkdirSync(copy);
    fs.writeFileSync(`${copy}/log-1`, changed);
    return recordsIn(make(copy)).then(({ size }) => size, ({ message }) => /is damaged/.exec(message)[0]);
  };
  for (const at of [3, 100, 514, 700, 150_000, 250_000, end - 1300, end - 600]) {
    const sector = at - (at % 512);
    const changes = [bytes.with(at, bytes[at] ^ 1), Buffer.from(bytes).fill(0, sector, sector + 512)];
    for (const changed of [...changes, Buffer.from(bytes).fill(0, at), bytes.subarray(0, at)]) {
      const sliced = await outcome(changed, (copy) => intercepted(copy, (file) => file));
      assert.equal(sliced, await outcome(changed, (copy) => new Files(copy, checksum)), `byte ${at}`);
      outcomes.add(sliced);
    }
  }
  assert.deepEqual([...outcomes].sort(), [0, 1, 2, 3, "is damaged"]);
});

test("a write after a takeover fails", LIMIT, async () => {
  const directory = await fresh();
  await using(new Store(directory), (earlier) =>
    using(new Store(directory), () => assert.rejects(earlier.write([batch(0)], false), /has taken this store over/)),
  );
});

test("a store that is deleted ends", LIMIT, async () => {
  const directory = await fresh();
  let fail;
  const failed = new Promise((resolve) => (fail = resolve));
  const alive = setInterval(() => {}, 1000);
  await using(new Store(directory, fail), async () => {
    fs.rmSync(`${directory}/opening-1`);
    assert.match(await failed, /was emptied|ENOENT/);
  }).finally(() => clearInterval(alive));
});

test("a store in memory keeps only its live records", async () => {
  const store = new Memory().plan.store();
  for (let n = 0; n < 300; n++) await store.write([batch(n)], false);
  const [entries, records] = [store.read(), recordsAfter(300)];
  assert.deepEqual(replay(entries), records);
  const live = [...records].reduce((sum, [key, value]) => sum + 9 + key.length + value.length, 0);
  assert.equal(Buffer.concat(entries).length, live);
});
