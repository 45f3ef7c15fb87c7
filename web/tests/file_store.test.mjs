// The file store on a real file system. `storage/log_file.test.mjs` tries every byte of its formats.

import assert from "node:assert/strict";
import fs from "node:fs";
import promises from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, test } from "node:test";

import { checksum, initSync } from "../pkg/glue.js";
import { Files } from "../pkg/storage/files.js";
import { join } from "../pkg/paxoskv.js";
import { check } from "./releases/data.js";

initSync({ module: fs.readFileSync(new URL("../pkg/paxoskv_bg.wasm", import.meta.url)) });
process.umask(0o022);

const root = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
after(() => fs.rmSync(root, { recursive: true }));

const FIXTURES = new URL("../../tests/compat/fixtures/32a7b04/", import.meta.url);
const [FIRST, LAST] = [new Uint8Array(333).fill(1), new Uint8Array(1400).fill(2)];

const fresh = () => `${root}/${crypto.randomUUID()}`;
const logOf = (directory) => `${directory}/${fs.readdirSync(directory).find((name) => name.startsWith("log-"))}`;
const dataEnd = (bytes) => bytes.findLastIndex(Boolean) + 1;
const modeOf = (path) => fs.statSync(path).mode & 0o777;
const fileModes = (directory) => [...new Set(fs.readdirSync(directory).map((name) => modeOf(`${directory}/${name}`)))];

async function using(directory, work) {
  const store = new Files(directory, checksum);
  try {
    await store.open();
    return await work(store);
  } finally {
    store.close();
  }
}

const lengthsIn = (directory) => using(directory, async (store) => (await store.read()).map(({ length }) => length));

/** A closed store with two batches, and where the last one lies in its log. */
async function written() {
  const directory = fresh();
  return using(directory, async (store) => {
    await store.write([FIRST], false);
    const start = dataEnd(fs.readFileSync(logOf(directory)));
    await store.write([LAST], false);
    const bytes = fs.readFileSync(logOf(directory));
    return { directory, bytes, start, end: dataEnd(bytes) };
  });
}

function released() {
  const directory = fresh();
  fs.cpSync(new URL("file-store", FIXTURES), directory, { recursive: true });
  return directory;
}

test("a flipped bit in the last acknowledged record is refused", async () => {
  const { directory, bytes, start, end } = await written();
  for (let at = start; at < end - 1; at += 61) {
    fs.writeFileSync(logOf(directory), bytes.with(at, bytes[at] ^ 1));
    await assert.rejects(lengthsIn(directory), /store is damaged: .*log-1 /, `byte ${at}`);
  }
});

test("a huge file in the place of the log is refused unread", async () => {
  const { directory } = await written();
  fs.writeFileSync(logOf(directory), "another file");
  fs.truncateSync(logOf(directory), 2 ** 40);
  await assert.rejects(lengthsIn(directory), /log-1 has a corrupt record at byte 0/);
});

test("a write that lacks any one sector is left out", async () => {
  for (let sector = 0; sector < 3; sector++) {
    const { directory, bytes, start } = await written();
    const at = start - (start % 512) + sector * 512;
    fs.writeFileSync(logOf(directory), bytes.fill(0, Math.max(at, start), at + 512));
    assert.deepEqual(await lengthsIn(directory), [FIRST.length]);
  }
});

test("a log that is cut between two records is refused", async () => {
  const { directory, start } = await written();
  fs.truncateSync(logOf(directory), start);
  await assert.rejects(lengthsIn(directory), /store is damaged/);
});

test("a lost log is refused every time", async () => {
  const { directory } = await written();
  fs.rmSync(logOf(directory));
  for (let n = 0; n < 2; n++) await assert.rejects(lengthsIn(directory), /store is damaged: .*log-1 is missing/);
});

test("a log that loses its last record while it is open is not read as whole", async () => {
  const directory = fresh();
  await using(directory, async (store) => {
    const before = fs.readFileSync(logOf(directory));
    await store.write([LAST], false);
    fs.writeFileSync(logOf(directory), before);
    await assert.rejects(store.read(), /has lost its last record/);
  });
});

test("a log grows beyond its reserved length", async () => {
  const [directory, lengths] = [fresh(), [700_000, 700_000, 10]];
  await using(directory, async (store) => {
    for (const length of lengths) await store.write([new Uint8Array(length)], false);
  });
  const bytes = fs.readFileSync(logOf(directory));
  fs.truncateSync(logOf(directory), bytes.length - 1);
  await assert.rejects(lengthsIn(directory), /is truncated/);
  fs.writeFileSync(logOf(directory), bytes);
  assert.deepEqual(await lengthsIn(directory), lengths);
});

test("after a failed write every later one fails with the same error", async (t) => {
  const { directory } = await written();
  const handle = await promises.open(logOf(directory));
  await handle.close();
  await using(directory, async (store) => {
    t.mock.method(Object.getPrototypeOf(handle), "datasync", () => Promise.reject(new Error("EIO")), { times: 1 });
    for (let n = 0; n < 2; n++) await assert.rejects(store.write([FIRST], false), /EIO/);
  });
});

test("a write waits for space on a full disk", async (t) => {
  const { directory } = await written();
  const handle = await promises.open(logOf(directory));
  await handle.close();
  await using(directory, async (store) => {
    const full = Object.assign(new Error("full"), { code: "ENOSPC" });
    t.mock.method(Object.getPrototypeOf(handle), "write", () => Promise.reject(full), { times: 1 });
    await store.write([FIRST], false);
  });
  assert.deepEqual(await lengthsIn(directory), [FIRST.length, LAST.length, FIRST.length]);
});

test("a log that is read in the middle of its previous owner's write is read again", async (t) => {
  const { directory, bytes, start } = await written();
  t.mock.method(promises, "readFile", async () => Buffer.from(bytes).fill(0, start + 100, start + 200), { times: 1 });
  assert.deepEqual(await lengthsIn(directory), [FIRST.length, LAST.length]);
});

test("only the owner can read a new store", async () => {
  const { directory } = await written();
  assert.deepEqual([modeOf(directory), fileModes(directory)], [0o700, [0o600]]);
});

test("the files of an existing store are restricted, even if it is refused", async () => {
  const directory = released();
  fs.chmodSync(directory, 0o755);
  fs.chmodSync(logOf(directory), 0o644);
  fs.truncateSync(logOf(directory), 30);
  await assert.rejects(lengthsIn(directory), /store is damaged/);
  assert.deepEqual([modeOf(directory), fileModes(directory)], [0o700, [0o600]]);
});

test("a directory that has other files keeps its mode, and so do they", async () => {
  const directory = fresh();
  fs.mkdirSync(directory);
  fs.writeFileSync(`${directory}/notes`, "");
  await lengthsIn(directory);
  assert.deepEqual([directory, `${directory}/notes`, logOf(directory)].map(modeOf), [0o755, 0o644, 0o600]);
});

test("a store of release 32a7b04 opens whole", async () => {
  const { expected } = JSON.parse(fs.readFileSync(new URL("file-store.json", FIXTURES)));
  const cluster = await join("bar", { clusterSize: 1, transport: [], seat: 1, data: released() });
  assert.deepEqual(await check(cluster, expected).finally(() => cluster.leave()), []);
});

test("a flipped bit in the last record of release 32a7b04 is refused", async () => {
  const directory = released();
  const bytes = fs.readFileSync(logOf(directory));
  fs.writeFileSync(logOf(directory), bytes.with(-5, bytes.at(-5) ^ 1));
  await assert.rejects(lengthsIn(directory), /store is damaged/);
});
