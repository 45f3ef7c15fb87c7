// Both examples, as wrangler bundles them.

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { afterEach, test } from "node:test";

import { Nodes, Runtime, SECRET, TOKEN, eventually, killAll, newDirectory, path, run } from "./runtime.mjs";

afterEach(killAll);

const EXAMPLES = path("../../examples/workers");

async function deploy(example, variables, { date = "2026-01-01", flags = [] } = {}) {
  const bundled = newDirectory();
  const command = ["deploy", "--dry-run", `--config=${example}/wrangler.toml`, `--outdir=${bundled}`];
  command.push(`--compatibility-date=${date}`, ...flags.map((flag) => `--compatibility-flag=${flag}`));
  // The banner checks for updates.
  const env = { ...process.env, WRANGLER_HIDE_BANNER: "true", WRANGLER_SEND_METRICS: "false", HOME: newDirectory() };
  await run(`${EXAMPLES}/node_modules/.bin/wrangler`, command, { cwd: EXAMPLES, env });
  return new Runtime(bundled, { date, flags, env: { API_TOKEN: TOKEN, ...variables } }).start();
}

const votes = (runtime, seat) =>
  eventually(async () => assert.equal((await runtime.request("GET", `/seats/${seat}`)).state, "voting"));

/** Kills the runtime while 16 clients put keys, and returns the keys that were acknowledged. */
async function killUnderLoad(runtime, round) {
  const keys = [];
  let killed;
  const client = async (_, own) => {
    for (let count = 0; !killed; count++) {
      const key = `${round}-${own}-${count}`;
      const result = await runtime.request("PUT", `/keys/${key}`, key).catch((error) => assert(killed, error));
      if (result && keys.push(key) === 50) killed = runtime.kill();
    }
  };
  await Promise.all(Array.from({ length: 16 }, client));
  await killed;
  return keys;
}

async function checkKept(runtime, keys) {
  const values = await Promise.all(keys.map(async (key) => (await runtime.request("GET", `/keys/${key}`)).value));
  assert.deepEqual(values, keys);
}

// One node is down during the puts, and the other during the gets. So only the object's disk can have the values.
test("third vote: no acknowledged put is lost across kill -9", async () => {
  const nodes = await Nodes.start();
  const runtime = await deploy("third-vote", { NODES: nodes.options.ws.join(), CLUSTER_SECRET: SECRET });
  await runtime.request("PUT", "/seats/3");
  await votes(runtime, 3);
  await eventually(async () => assert.match(await nodes.cli("status"), /3 of 3/));
  await nodes.kill(2);
  for (const [round, witness] of [1, 2, 1].entries()) {
    const keys = await killUnderLoad(runtime, round);
    await nodes.kill(witness);
    nodes.start(3 - witness);
    await runtime.start();
    await votes(runtime, 3);
    await checkKept(runtime, keys);
  }
});

// With nodejs_compat, wrangler replaces globals such as `performance`.
for (const settings of [{}, { date: "2025-01-01", flags: ["nodejs_compat"] }]) {
  test(`three objects: no acknowledged put is lost across kill -9, ${JSON.stringify(settings)}`, async () => {
    const runtime = await deploy("three-objects", {}, settings);
    assert.equal((await fetch(`${runtime.url}/seats/1?bootstrap`, { method: "PUT" })).status, 401);
    for (const seat of [1, 2, 3]) await runtime.request("PUT", `/seats/${seat}?bootstrap`);
    for (const round of [0, 1, 2]) {
      const keys = await killUnderLoad(runtime, round);
      await runtime.start();
      await checkKept(runtime, keys);
    }
    await runtime.request("PUT", "/keys/saved", "v");
    const backup = (headers) => fetch(`${runtime.url}/seats/2?backup`, { headers });
    assert.equal((await backup({})).status, 401);
    const nodes = await Nodes.start([]);
    await nodes.restore(Buffer.from(await (await backup({ Authorization: `Bearer ${TOKEN}` })).arrayBuffer()));
    assert.equal(await nodes.cli("get", "saved"), "v");
  });
}

test("three objects run without a bundler, from the modules that the reference lists", async () => {
  const [directory, reference] = [newDirectory(), readFileSync(path("../../../docs/reference/workerd.md"), "utf8")];
  for (const [, name] of reference.matchAll(/\(name = "paxoskv\/(.+)", \w+ = embed "node_modules\/paxoskv\/\1"\)/g)) {
    cpSync(path(`../../pkg/${name}`), `${directory}/paxoskv/${name}`);
  }
  const source = (name) => readFileSync(`${EXAMPLES}/${name}`, "utf8").replace("paxoskv/workerd", "./$&.js");
  writeFileSync(`${directory}/serve.js`, source("serve.js"));
  writeFileSync(`${directory}/worker.js`, source("three-objects/worker.js").replace("../serve.js", "./serve.js"));
  const runtime = await new Runtime(directory, { date: "2025-01-01", env: { API_TOKEN: TOKEN } }).start();
  for (const seat of [1, 2, 3]) await runtime.request("PUT", `/seats/${seat}?bootstrap`);
  assert.equal((await runtime.request("PUT", "/keys/k", "v")).won, true);
});

test("the examples and the package's types agree with Cloudflare's", async () => {
  const { stdout, code } = await run(path("../../node_modules/.bin/tsc"), ["--project", path(".")]).catch((error) => error);
  assert.equal(code, undefined, stdout);
});
