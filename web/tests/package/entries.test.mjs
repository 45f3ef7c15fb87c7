// What all entry points have in common: their error class, and declarations that compile under Node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { PaxosError, join } from "../../pkg/paxoskv.js";
import { fakeLinks, fakeStorage } from "../hooks/fakes.mjs";

test("all entry points share one error class", async () => {
  for (const entry of ["ws/paxoskv", "libp2p/paxoskv", "webrtc", "http", "lite", "node"]) {
    assert.equal((await import(`../../pkg/${entry}.js`)).PaxosError, PaxosError, entry);
  }
  const isSilent = ({ code, message }) => code === "InvalidArgument" && !message.includes("xxx");
  for (const http of ["http://user:xxx@127.0.0.1:1", `http://127.0.0.1:1/#pass1.xxx.${"x".repeat(43)}`]) {
    await assert.rejects(join({ ticket: "pass1.x", http }), isSilent);
  }
  const client = await join({ ticket: "pass1.x", http: "/" });
  await assert.rejects(client.swap("k", "no version", 1), PaxosError);
});

test("the entry for tabs refuses addresses of nodes, and names the entry that takes them", async () => {
  const message = /^options\.ws: .* import "paxoskv\/ws"/;
  await assert.rejects(join("demo", { ws: "ws://127.0.0.1:1" }), { code: "InvalidArgument", message });
});

// The conformance suite checks the other entries.
for (const entry of ["paxoskv", "ws/paxoskv", "libp2p/paxoskv"]) {
  test(`concurrent updates take at most two swaps each in ${entry}`, { timeout: 120_000 }, async (t) => {
    const options = { links: fakeLinks(), storage: fakeStorage(), clusterSize: 1, seat: 1 };
    const cluster = await (await import(`../../pkg/${entry}.js`)).join("demo", options);
    t.after(() => cluster.leave());
    let writes = 0;
    await Promise.all(Array.from({ length: 200 }, () => cluster.update("n", (n = 0) => (writes++, n + 1))));
    assert.equal((await cluster.get("n")).value, 200);
    assert(writes <= 400, `${writes} writes`);
  });
}

test("the declarations compile without the DOM library", () => {
  const tsc = "../../examples/node_modules/typescript/bin/tsc";
  const options = { cwd: fileURLToPath(new URL(".", import.meta.url)), encoding: "utf8", timeout: 240_000 };
  const { status, stdout, stderr } = spawnSync(process.execPath, [tsc, "--project", "types"], options);
  assert.equal(status, 0, stdout + stderr);
});
