// What all entry points have in common: their error class, and declarations that compile under Node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { PaxosError, join } from "../pkg/paxoskv.js";

test("all entry points share one error class", async () => {
  for (const entry of ["ws/paxoskv", "libp2p/paxoskv", "webrtc", "http", "lite"]) {
    assert.equal((await import(`../pkg/${entry}.js`)).PaxosError, PaxosError, entry);
  }
  const client = await join({ ticket: "pass1.x", http: "/" });
  await assert.rejects(client.swap("k", "no version", 1), PaxosError);
});

test("the declarations compile without the DOM library", () => {
  const tsc = "../examples/typescript/node_modules/typescript/bin/tsc";
  const options = { cwd: fileURLToPath(new URL(".", import.meta.url)), encoding: "utf8", timeout: 240_000 };
  const { status, stdout, stderr } = spawnSync(process.execPath, [tsc, "--project", "types"], options);
  assert.equal(status, 0, stdout + stderr);
});
