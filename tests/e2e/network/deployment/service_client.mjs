// Writes keys and competes for locks over HTTP. As through a Kubernetes service, each request goes to any pod.
//
// It answers each line of its standard input with "done", and stops when that ends:
//
//   pods ADDRESS...   Use these pods.
//   settle ADDRESS    Stop writing, and wait until this pod has learned every value that was seen. Locks continue.
//   resume            Write again.

import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { VACANT, now, record, writeAndRead } from "./journal.mjs";

const [, , pass] = process.argv;
const TTL_MS = 3_000;

/** @type {string[]} */
let pods = [];
/** @type {Set<string>} The keys that were seen to have a value. */
const seen = new Set();
let isWriting = false;
let isRunning = true;

/**
 * Resolves to the status 0 if there is no response.
 *
 * @type {(method: string, path: string, options?: { body?: string, pod?: string }) => Promise<Record<string, any>>}
 */
async function request(method, path, { body, pod = pods[Math.floor(Math.random() * pods.length)] } = {}) {
  const headers = { authorization: `Bearer ${pass}`, ...(body && { "content-type": "application/json" }) };
  const { status, text } = await fetch(`http://${pod}/v1/${path}`, {
    method,
    headers,
    body,
    signal: AbortSignal.timeout(2_500),
  })
    .then(async (response) => ({ status: response.status, text: await response.text() }))
    .catch(() => ({ status: 0, text: "" }));
  assert([0, 200, 204, 404, 409, 429, 503, 504].includes(status), `${method} ${path} at ${pod}: ${status} ${text}`);
  return { status, json: status === 200 ? JSON.parse(text) : null };
}

/** @type {import("./journal.mjs").Store} */
const store = {
  put: async (key, value) => (await request("PUT", `kv/${key}?timeout=1s`, { body: JSON.stringify(value) })).json,
  async get(key) {
    const { status, json } = await request("GET", `kv/${key}?timeout=1s`);
    return status === 404 ? VACANT : json;
  },
};

async function write() {
  while (isWriting) for (const key of await writeAndRead(store)) seen.add(key);
}

/** Starts three writers, and resolves once they have stopped. */
function startWriters() {
  isWriting = true;
  return Promise.all([write(), write(), write()]);
}

/**
 * Takes a lock again and again. The holders of "kept" never release it, and rely on it until its TTL ends.
 *
 * @param {"kept" | "released"} lock
 */
async function compete(lock) {
  while (isRunning) {
    await sleep(Math.random() * 200);
    const deadline = now() + TTL_MS * 1e6;
    const { json: grant } = await request("POST", `locks/${lock}?ttl=${TTL_MS}ms&wait=1s`);
    const from = now();
    if (!grant || from >= deadline) continue;
    if (lock === "kept") {
      record("held", { lock, token: grant.token, from, to: deadline });
      continue;
    }
    await sleep(Math.random() * 300);
    record("held", { lock, token: grant.token, from, to: Math.min(now(), deadline) });
    await request("DELETE", `locks/${lock}?session=${grant.session}`);
  }
}

/** @param {string} pod */
async function waitUntilLearned(pod) {
  for (const key of seen) while ((await request("GET", `kv/${key}?local`, { pod })).status !== 200) await sleep(100);
}

let writers, holders;
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...addresses] = line.split(" ");
  if (command === "pods") {
    pods = addresses;
    writers ??= startWriters();
    holders ??= Promise.all([compete("kept"), compete("kept"), compete("released"), compete("released")]);
  } else if (command === "settle") {
    isWriting = false;
    await writers;
    await waitUntilLearned(addresses[0]);
  } else {
    assert.equal(command, "resume");
    writers = startWriters();
  }
  console.log("done");
}
isWriting = isRunning = false;
await Promise.all([writers, holders]);
