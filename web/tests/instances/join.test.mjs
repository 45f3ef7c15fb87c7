// The options of `join`, and the life of an instance.

import assert from "node:assert/strict";
import { cp, mkdir, readdir, writeFile } from "node:fs/promises";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { checksum } from "../../pkg/node/checksum.js";
import * as wasm from "../../pkg/node/glue.js";
import { join as joinTabs } from "../../pkg/paxoskv.js";
import { readyz, settings, until } from "./support.mjs";

const LIMIT = { timeout: 120_000 };

async function start(t, options, count = 1) {
  const all = await Promise.all(Array.from({ length: count }, () => join("jobs", options)));
  t.after(() => Promise.all(all.map((cluster) => cluster.leave())));
  return all;
}

const ready = (all) => Promise.all(all.map((cluster) => cluster.ready()));

test("wrong options name their remedy", LIMIT, async (t) => {
  const options = await settings(1);
  await writeFile(`${options.data}/file`, "");
  for (const [wrong, code, message] of [
    [{ peers: undefined }, "InvalidArgument", /options.peers: expected an array/],
    [{ peers: [] }, "InvalidArgument", /1 to 256 addresses/],
    [{ peers: ["app1"] }, "InvalidArgument", /expected host:port/],
    [{ peers: "app1:7401, /ip4/127.0.0.1/tcp/7411" }, "InvalidArgument", /multiaddresses need a native node/],
    [{ elastic: "yes" }, "InvalidArgument", /options.elastic: expected true or false/],
    [{ noBootstrap: 1 }, "InvalidArgument", /options.noBootstrap: expected true or false/],
    [{ peers: ["192.0.2.1:7401"], secret: undefined }, "InvalidArgument", /options.secret: required/],
    [{ listen: "0.0.0.0:0", secret: undefined }, "InvalidArgument", /options.secret: required/],
    [{ secret: "\r\n" }, "InvalidArgument", /options.secret: the cluster secret is empty/],
    [{ listen: "7401" }, "InvalidArgument", /options.listen: expected host:port/],
    [{ seat: 1 }, "InvalidArgument", /not an option/],
    [{ leaveOnSignal: "SIGTERM" }, "InvalidArgument", /options.leaveOnSignal: expected true, false, or the time/],
    [{ memory: true }, "InvalidArgument", /cannot be used with `memory`/],
    [{ data: `${options.data}\r` }, "InvalidArgument", /options.data: has a control character/],
    [{ maxValue: 1 }, "InvalidArgument", /max_value/],
    [{ data: `${options.data}/file` }, "Storage", /cannot use .*file/],
  ]) {
    await assert.rejects(join("jobs", { ...options, ...wrong }), { code, message });
  }
  await ready(await start(t, options));
});

test("a short secret creates no cluster", LIMIT, async (t) => {
  t.mock.method(console, "warn", () => {});
  const secret = "fifteen letters";
  const refusal = { code: "InvalidArgument", message: /at least 16 bytes/ };
  const options = { ...(await settings(1)), secret };
  await assert.rejects(async () => ready(await start(t, options)), refusal);
});

test("a waiting instance names who is missing", LIMIT, async (t) => {
  const options = await settings();
  const warned = new Promise((resolve) => t.mock.method(console, "warn", resolve));
  const [cluster] = await start(t, { ...options, peers: ` ${options.peers.join(",\n")}, ` }, 2);
  const missing = new RegExp(`waiting for ${options.peers[2]} \\(.*ECONNREFUSED`);
  assert.match(await warned, missing);
  await assert.rejects(cluster.ready({ timeout: 0 }), { code: "Timeout" });
  await until(t, async () => missing.test(await readyz(cluster)));
  assert.match(await readyz(cluster), /^503 /);
  const waiting = assert.rejects(cluster.ready(), { code: "Closed" });
  await cluster.leave();
  await waiting;
});

for (const store of [{}, { memory: true, data: undefined }]) {
  test(`a spare keeps its lock when it gets a seat, with ${JSON.stringify(store)}`, LIMIT, async (t) => {
    const all = await start(t, { ...(await settings(4)), ...store }, 4);
    await ready(all);
    const [spare, leaver] = [all.find(({ seat }) => !seat), all.find(({ seat }) => seat === 1)];
    await spare.lock("job", async ({ signal }) => {
      await leaver.leave();
      while (spare.seat !== 1) await spare.set("busy", true);
      assert.equal(signal.aborted, false);
    });
  });
}

test("a copied directory stops, and stays stopped", LIMIT, async (t) => {
  const [options, other] = [await settings(), await settings(1)];
  const all = await start(t, options, 3);
  await ready(all);
  const filter = (path) => !/lock-\d+$/.test(path);
  await cp(`${options.data}/node-1`, `${other.data}/node-1`, { recursive: true, filter });
  t.mock.method(console, "warn", () => {});
  const copy = { ...options, data: other.data, listen: other.peers[0] };
  assert.match((await (await join("jobs", copy)).closed).message, /copied/);
  assert((await readdir(`${other.data}/node-1`)).includes("refused-copy"));
  await assert.rejects(join("jobs", copy), { code: "Storage", message: /another copy/ });
  await ready(all);
});

test("the data of a native node is not replaced by an empty cluster", LIMIT, async (t) => {
  const options = await settings(1);
  await mkdir(`${options.data}/1`);
  await writeFile(`${options.data}/1/store-000001-000001.log`, "");
  const warnings = [];
  const waits = new Promise((done) => t.mock.method(console, "warn", (text) => warnings.push(text) > 1 && done()));
  const [cluster] = await start(t, options);
  await Promise.race([waits, cluster.ready()]);
  assert.match(warnings.join(), /has the data of a native node.*waiting for a link to a seat/);
});

test("a restored store is named if the instance already has a directory", LIMIT, async (t) => {
  const options = await settings(1);
  const first = await join("jobs", options);
  await first.ready().then(() => first.leave());
  await mkdir(`${options.data}/1`);
  await writeFile(`${options.data}/1/store-000001-000001.log`, "");
  const { mock } = t.mock.method(console, "warn", () => {});
  await start(t, options);
  assert(mock.calls[0].arguments[0].includes(`${options.data}/1 has the store of a native node`));
});

test("a directory without a cluster founds none beside a restored store that is unusable", LIMIT, async (t) => {
  const options = await settings(1);
  t.mock.method(console, "warn", () => {});
  await (await join("jobs", { ...options, noBootstrap: true })).leave();
  await mkdir(`${options.data}/1`);
  await writeFile(`${options.data}/1/store-000001-000001.log`, "");
  const [waiting] = await start(t, options);
  await assert.rejects(waiting.ready({ timeout: 1000 }), { code: "Timeout" });
});

test("noBootstrap creates no cluster, but resumes one", LIMIT, async (t) => {
  const options = await settings(1);
  const warned = new Promise((resolve) => t.mock.method(console, "warn", resolve));
  const [waiting] = await start(t, { ...options, noBootstrap: true });
  assert.match(await warned, /waiting for .*bootstrap/i);
  assert.match(await readyz(waiting), /^503 .*waiting for .*bootstrap/i);
  await waiting.leave();

  const [creator] = await start(t, options);
  await creator.put("kept", 1);
  await creator.leave();
  const [resumed] = await start(t, { ...options, noBootstrap: true });
  assert.equal((await resumed.get("kept")).value, 1);
});

test("unlisted instances on a wildcard address link to each other as seats", LIMIT, async (t) => {
  const options = await settings();
  const listed = await start(t, options, 3);
  const spares = [];
  while (spares.length < 2) spares.push(...(await start(t, { ...options, listen: "0.0.0.0:0" })));
  await ready([...listed, ...spares]);
  for (const cluster of listed) await cluster.leave();
  assert.equal((await spares[0].put("key", 1)).value, 1);
});

test("a long path can be locked", LIMIT, async (t) => {
  const options = await settings(3);
  const all = await start(t, { ...options, data: `${options.data}/${"long".repeat(40)}` }, 3);
  await ready(all);
});

test("its store has the checksums of the other entries", LIMIT, async (t) => {
  await start(t, await settings(1));
  const [key, value] = [Buffer.from("key"), Buffer.alloc(1000, "value")];
  assert.deepEqual([...checksum(key, value)], [...wasm.checksum(key, value)]);
});

test("the default quota is small enough for an event loop", LIMIT, async (t) => {
  const [cluster] = await start(t, await settings(1));
  await cluster.ready();
  assert.equal((await cluster.status()).quotaBytes, 64 << 20);
});

test("concurrent calls cause no warning about leaked listeners", LIMIT, async (t) => {
  const [cluster] = await start(t, await settings(1));
  const { mock } = t.mock.method(process, "emitWarning");
  const many = (call) => Promise.all(Array.from({ length: 20 }, call));
  await many(() => cluster.ready());
  await many(() => cluster.update("count", (count = 0) => count + 1));
  assert.deepEqual(mock.calls.map(({ arguments: [warning] }) => String(warning)), []);
});

test("leaving rejects an update whose function hangs, and a wait for readiness", LIMIT, async (t) => {
  const [cluster] = await start(t, await settings(1));
  const hang = () => new Promise(() => setTimeout(() => cluster.leave()));
  await assert.rejects(cluster.update("count", hang), { code: "Closed" });

  const [lonely] = await start(t, await settings(3));
  await Promise.all([assert.rejects(lonely.ready(), { code: "Closed" }), lonely.leave()]);
});

test("the entry for tabs points to this one", async () => {
  await assert.rejects(joinTabs("demo"), { message: /import "paxoskv\/node"/ });
  for (const option of ["elastic", "noBootstrap"]) {
    await assert.rejects(joinTabs("demo", { [option]: true }), { code: "InvalidArgument", message: /not an option/ });
  }
});
