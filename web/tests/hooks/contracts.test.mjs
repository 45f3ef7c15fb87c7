// "paxoskv/testing" accepts correct hooks, and each of its rules rejects broken ones. `scripts/contracts.js` checks the
// built-in hooks that need a browser.

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { checksum, initSync } from "../../pkg/glue.js";
import { checkedStorage } from "../../pkg/storage/checked_store.js";
import { inFiles, volatile } from "../../pkg/storage/stores.js";
import { checkLinks, checkStorage } from "../../pkg/testing.js";
import { fakeLinks, fakeStorage, unreliable } from "./fakes.mjs";

initSync({ module: fs.readFileSync(new URL("../../pkg/paxoskv_bg.wasm", import.meta.url)) });

const pairOf = (change) => () => Array(2).fill(fakeLinks(change));
const rulesOf = (table) => [...new Set(table.map(([rule]) => rule))];

/** The rule, the start of its complaint, and the bug. */
const BROKEN_STORES = [
  ["counter", "open() returned 1 instead of 2", () => ({ open: () => 1 })],
  ["counter", "a new store is not empty", () => ({ read: () => [Uint8Array.of(0)] })],
  ["counter", "concurrent", ({ disk }) => ({ open: async () => (disk.counter = (await disk.counter) + 1) })],
  ["order", "read() did not", ({ read }) => ({ read: () => Object.keys(read()).sort().map((key) => read()[key]) })],
  ["order", "read() did not", ({ read }) => ({ read: () => read().slice(0, 1000) })],
  ["size", "an entry of 6 MiB", ({ write }) => ({ write: (all) => write(all.map((one) => one.slice(0, 2e6))) })],
  ["durability", "write() returned before", ({ apply }) => ({ write: (all) => void setTimeout(apply, 0, all) })],
  ["durability", "entries were lost", ({ apply }) => ({ close: () => apply([], true) })],
  ["atomicity", "a new opening read part", ({ write }) => ({ write: inTwoSteps(write) })],
  ["compaction", "write(entries, true)", ({ write }) => ({ write: (all) => write(all, false) })],
  ["compaction", "write([], true)", ({ write }) => ({ write: (all, replace) => write(all, replace && all[0]) })],
  ["compaction", "replacing", ({ disk, apply }) => ({ write: (...batch) => ((disk.counter = 0), apply(...batch)) })],
  ["fencing", "an append of an earlier opening did not fail", ({ apply }) => ({ write: apply })],
  ["fencing", "an empty write", ({ write }) => ({ write: (all, replace) => all[0] && write(all, replace) })],
  ["fencing", "a replacement", (s) => ({ write: (all, replace) => (replace ? s.apply : s.write)(all, replace) })],
  ["fencing", "an append of an earlier opening changed", (s) => ({ write: (...all) => s.apply(...all) ?? s.check() })],
  ["takeover", "a new opening missed", (store) => ({ write: checkingFirst(store) })],
  ["takeover", "a write took effect", (s) => ({ write: (...batch) => checkingFirst(s)(...batch).then(s.check) })],
  ["isolation", "another seat", sharedBy(({ cluster }) => ({ cluster }))],
  ["isolation", "another cluster", sharedBy(({ seat }) => ({ seat }))],
];

function inTwoSteps(write) {
  return async ([first, ...rest], replace) => {
    write([first], replace);
    await sleep(1);
    write(rest, false);
  };
}

function checkingFirst({ check, apply }) {
  return async (entries, replace) => {
    check();
    await sleep(1);
    apply(entries, replace);
  };
}

function sharedBy(key) {
  const storage = fakeStorage();
  return (context) => storage(key(context));
}

const BROKEN_LINKS = [
  ["connection", "timed out", () => ({ send() {} })],
  ["connection", "`dialed` must be", () => ({ dialed: true })],
  ["frames", "received 65536 bytes", ({ send }) => ({ send: (frame) => send(frame.slice(0, 1 << 16)) })],
  ["frames", "received", ({ send }) => ({ send: (frame) => send(frame.map((byte) => byte & 127)) })],
  ["frames", "timed out", ({ send }) => ({ send: (frame) => frame.length < 1 << 18 && send(frame) })],
  ["frames", "timed out", ({ send, dialed }) => ({ send: (frame) => dialed || send(frame) })],
  ["closing", "timed out waiting for link.close()", ({ redial }) => ({ close: redial })],
  ["closing", "a live peer was reported as gone", ({ hangUp }) => ({ close: () => hangUp({ gone: true }) })],
  ["reconnection", "timed out waiting for a new connection", ({ hangUp }) => ({ close: hangUp })],
  ["backoff", "dialled again before", ({ close }) => ({ close: () => close({ retryAfter: 1 }) })],
  ["shutdown", "dialled after", ({ dialNow }) => ({ close: ({ retryAfter }) => retryAfter && setTimeout(dialNow) })],
];

test("correct hooks pass, and every rule has a broken hook below", async () => {
  assert.deepEqual(await checkStorage(fakeStorage()), rulesOf(BROKEN_STORES));
  assert.deepEqual(await checkLinks(pairOf()), rulesOf(BROKEN_LINKS));
});

test("a transport may lose, repeat and reorder frames", () => checkLinks(pairOf(unreliable)));

test("the checksums around a custom store keep the contract", () => {
  return checkStorage(checkedStorage(fakeStorage(), checksum));
});

test("a seat in memory keeps no second copy of its data, so its store is not durable", () => {
  return assert.rejects(checkStorage(volatile, { only: "durability" }), /durability: /);
});

test("the file store keeps the contract", (t) => {
  const root = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
  t.after(() => fs.rmSync(root, { recursive: true }));
  const storage = (context) => inFiles(`${root}/${context.cluster}-${context.seat}`, checksum)(context);
  return checkStorage(storage, { timeout: 300_000 });
});

for (const [table, check] of [
  [BROKEN_STORES, (bug, options) => checkStorage(fakeStorage(bug), options)],
  [BROKEN_LINKS, (bug, options) => checkLinks(pairOf(bug), options)],
]) {
  for (const [only, complaint, bug] of table) {
    test(`a broken hook fails: ${only}: ${complaint}`, async () => {
      const timeout = complaint.startsWith("timed out") ? 1000 : undefined;
      await assert.rejects(check(bug, { only, timeout }), ({ message }) => message.includes(`${only}: ${complaint}`));
    });
  }
}

test("all broken rules are reported, with their causes", async () => {
  const cause = new Error("no disk");
  const { errors } = await checkStorage(() => Promise.reject(cause)).catch((error) => error);
  assert.deepEqual(errors.map((error) => error.cause), rulesOf(BROKEN_STORES).map(() => cause));
});

test("wrong arguments are refused", async () => {
  for (const options of [{ only: "x" }, { timeout: -1 }, { reset: 1 }, { timeuot: 1 }]) {
    await assert.rejects(checkStorage(fakeStorage(), options), { code: "InvalidArgument" });
  }
  for (const check of [checkStorage, checkLinks]) await assert.rejects(check({}), { code: "InvalidArgument" });
  await assert.rejects(checkLinks(fakeLinks), /expected an array of two hooks/);
});
