// When a store that is out of space frees the reserve. `tests/e2e/npm/storage/quota.rs` has the tests under a real quota.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Room } from "../../js/storage/room.js";

const FULL = new Error("full", { cause: { name: "QuotaExceededError" } });

const deleted = new Set();
globalThis.indexedDB = { deleteDatabase: (name) => deleted.add(name) };

/** Each test has a cluster of its own. */
const isFreed = (t) => deleted.has(`paxoskv/${t.name}/reserve`);

function openTab(t, { plan, ...state } = {}) {
  const over = new AbortController();
  t.after(() => over.abort());
  const idle = { hasJoined: true, leaving: over.signal, sessions: new Map(), holdings: new Set() };
  return new Room({ plan: { name: t.name, queues: true, ...plan }, ...idle, ...state });
}

/** Resolves to the number of attempts of a write that needs the reserve, unless space appears at attempt `last`. */
function write(t, room, last) {
  let attempts = 0;
  return room.retry(async () => (++attempts === last || isFreed(t) ? attempts : Promise.reject(FULL)));
}

test("idle tabs keep the reserve while the application fills storage", async (t) => {
  openTab(t);
  assert.equal(await write(t, openTab(t), 5), 5);
  assert.equal(isFreed(t), false);
});

test("idle tabs free the reserve if storage stays full", async (t) => {
  await write(t, openTab(t), 100);
  assert.equal(isFreed(t), true);
});

test("a call in another tab frees the reserve", async (t) => {
  await openTab(t).guard(() => write(t, openTab(t), 30));
  assert.equal(isFreed(t), true);
});

const BUSY = {
  "has a session": { sessions: new Map([["id", {}]]) },
  "holds a lock": { holdings: new Set([{}]) },
  "is joining": { hasJoined: false },
  "runs Rust": { plan: { isRust: true } },
  "serves other devices": { plan: { queues: false } },
};

for (const [what, state] of Object.entries(BUSY)) {
  test(`a tab that ${what} frees the reserve at once`, async (t) => {
    assert.equal(await write(t, openTab(t, state), 5), 2);
  });
}
