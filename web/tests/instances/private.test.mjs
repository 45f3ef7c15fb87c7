// Private instances, on port 0.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { cli } from "./native.mjs";
import { RUNTIMES, readyz, run } from "./support.mjs";

const LIMIT = { timeout: 120_000 };
const PRIVATE = { peers: ["localhost:0"], memory: true };

test("private instances do not meet", LIMIT, async (t) => {
  const spellings = [["localhost:0"], ["localhost:0"], "127.0.0.1:0", " ws://LOCALHOST:0, "];
  const all = await Promise.all(spellings.map((peers) => join("jobs", { ...PRIVATE, peers })));
  t.after(() => Promise.all(all.map((cluster) => cluster.leave())));
  for (const cluster of all) {
    await cluster.ready();
    assert.equal((await cluster.put("owner", cluster.address)).won, true);
    assert.match(await readyz(cluster), /^200 .* 1 of 1 seats/);
  }
});

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  test(`a process with a private instance exits after leave in ${name}`, LIMIT, async (t) => {
    const { ask, child, exited } = run(t, PRIVATE, runtime);
    assert.equal(await ask("count"), 1);
    child.stdin.end();
    assert.deepEqual(await exited, [0, null]);
  });
}

test("port 0 is refused where it cannot be private", LIMIT, async () => {
  for (const [wrong, message] of [
    [{ memory: undefined }, /needs `memory: true`/],
    [{ memory: undefined, data: "data" }, /needs `memory: true`/],
    [{ peers: "localhost:0,localhost:7401" }, /cannot have other peers/],
    [{ peers: "0.0.0.0:0", secret: "what nobody else knows" }, /needs a loopback address/],
    [{ peers: "app.invalid:0" }, /needs a loopback address/],
    [{ listen: "localhost:7401" }, /cannot be used with `listen`/],
  ]) {
    await assert.rejects(join("jobs", { ...PRIVATE, ...wrong }), { code: "InvalidArgument", message });
  }
  await assert.rejects(cli({}, "node", "--memory", "--peers", "localhost:0"), /cannot connect to port 0/);
});
