// `examples/cron/service.js` from the npm tarball. Each cluster has one instance in Node, one in Deno and one in Bun.

import assert from "node:assert/strict";
import { test } from "node:test";

import { RUNTIMES, settings, until } from "../instances/support.mjs";
import { project, serve, succeed, tool } from "./project.mjs";

const directory = await project("cron", "node-cron");

async function start(t, command, variables) {
  const instance = serve(t, directory, command, { ...variables, PORT: "0" });
  const port = () => instance.printed(/^listening on (\d+)/);
  await until(t, port);
  const url = `http://127.0.0.1:${port()}`;
  const request = async (path, options) => {
    const response = await fetch(url + path, options);
    return `${response.status} ${await response.text()}`;
  };
  return { ...instance, request };
}

const ticksOf = (instances, greeting = "") =>
  instances.flatMap(({ lines }) => lines.flatMap((line) => line.match(`^tick (\\d+): ${greeting}`)?.[1] ?? []));

/** Resolves to the instance that answers the calls of all with `greeting`. */
async function leaderOf(t, instances, greeting) {
  let leader;
  await until(t, async () => {
    const answers = await Promise.all(instances.map(({ request }) => request("/")));
    leader = instances.find(({ pid }) => answers.every((answer) => answer === `200 ${greeting} from ${pid}`));
    return leader;
  });
  return leader;
}

async function runsService(t, script, { peers, data, secret }) {
  const variables = { PEERS: peers.join(), DATA: data, SECRET: secret };
  const [first, ...others] = Object.values(RUNTIMES).map((runtime) => [...runtime, script]);
  const all = [await start(t, first, variables)];
  assert.match(await all[0].request("/readyz"), /^503 /);
  all.push(...(await Promise.all(others.map((command) => start(t, command, variables)))));
  for (const { request } of all) {
    await until(t, async () => (await request("/readyz")).startsWith("200 "));
    assert.match(await request("/metrics"), /^paxoskv_\w+ \d/m);
  }

  const leader = await leaderOf(t, all, "hello");
  assert.equal(await all[1].request("/", { method: "PUT", body: "hi" }), "200 saved");
  await until(t, () => ticksOf(all, "hi").length > 0);
  assert.deepEqual(await leader.stop("SIGTERM"), [null, "SIGTERM"]);

  const rest = all.filter((instance) => instance !== leader);
  await leaderOf(t, rest, "hi");
  const before = ticksOf(rest).length;
  await until(t, () => ticksOf(rest).length >= before + 2);
  const ticks = ticksOf(all);
  assert.deepEqual(ticks, [...new Set(ticks)]);
}

test("the service runs unbundled", { timeout: 180_000 }, async (t) => {
  await runsService(t, "service.js", await settings());
});

test("the service runs as a bundle without node_modules", { timeout: 180_000 }, async (t) => {
  const options = await settings();
  const bundle = `${options.data}/service.mjs`;
  const flags = ["--bundle", "--platform=node", "--format=esm", `--outfile=${bundle}`];
  await succeed(directory, [tool("esbuild"), "service.js", ...flags]);
  await runsService(t, bundle, options);
});
