// A seat's store in a folder, in Node: `node --test`, once the package is built.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";

import { join } from "../../pkg/paxoskv.js";

const all = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
after(() => fs.rmSync(all, { recursive: true }));

const open = (folder, signal) => join("demo", { clusterSize: 1, transport: [], seat: 1, data: `${all}/${folder}`, signal });
const logOf = (folder) => `${all}/${folder}/${fs.readdirSync(`${all}/${folder}`).find((name) => name.startsWith("log-"))}`;

/** Opens a folder, puts a key, and leaves. Resolves to the value that was chosen. */
async function put(folder, value) {
  const cluster = await open(folder);
  const chosen = await cluster.put("key", value).finally(() => cluster.leave());
  return chosen.value;
}

test("a folder that is deleted and made anew has one writer", async () => {
  const first = await open("deleted");
  await first.put("before", 1);
  fs.rmSync(`${all}/deleted`, { recursive: true });
  const second = await open("deleted");
  const outcome = await first.put("key", 1).catch(({ code }) => code);
  await Promise.all([first.leave(), second.leave()]);
  assert.equal(outcome, "Storage");
});

test("a log that was written whole, and is cut, is damaged", async () => {
  await put("cut", 1);
  await put("cut", 2);
  fs.truncateSync(logOf("cut"), 30);
  await assert.rejects(put("cut", 3), /damaged/);
});

test("a record that a crash has cut off is left out", async () => {
  await put("torn", 1);
  for (const tail of [[7, 7, 7], [7, 7, 7, ...new Uint8Array(200)]]) {
    const bytes = fs.readFileSync(logOf("torn"));
    bytes.set(tail, bytes.findLastIndex(Boolean) + 1);
    fs.writeFileSync(logOf("torn"), bytes);
    assert.equal(await put("torn", 2), 1);
  }
});

test("joining that was given up leaves the folder to the next try", async () => {
  await put("again", 1);
  for (let turns = 0; turns < 24; turns++) {
    const impatient = new AbortController();
    const joining = open("again", impatient.signal).then((cluster) => cluster.leave(), () => {});
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    impatient.abort();
    await joining;
    assert.equal(await put("again", 2), 1);
  }
});
