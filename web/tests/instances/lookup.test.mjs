// Names keep their addresses while Node's thread pool is full or a DNS server hangs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { test } from "node:test";

import { RUNTIMES, run, settings } from "./support.mjs";

const UNSHARE = ["--map-root-user", "--net", "--mount"];
const FILES = ["hosts", "nsswitch.conf", "resolv.conf"];

const skip = spawnSync("unshare", [...UNSHARE, "true"]).status !== 0 && "needs Linux namespaces";

/** Runs a scenario of `names.mjs` with only a loopback interface, and with its own copies of `FILES`. */
async function play(t, scenario, runtime) {
  const { data } = await settings();
  FILES.forEach((file) => writeFileSync(`${data}/${file}`, ""));
  const mounts = FILES.map((file) => `mount --bind "$0/${file}" /etc/${file}`).join(" && ");
  const setup = `PATH=$PATH:/usr/sbin:/sbin && ip link set lo up && ${mounts} && exec "$@"`;
  writeFileSync(`${data}/resolv.conf`, "nameserver 127.0.0.1\nsearch one.test two.test\noptions timeout:30\n");
  const { next } = run(t, { data, scenario }, ["unshare", ...UNSHARE, "sh", "-c", setup, data, ...runtime], "names.mjs");
  assert.equal(await next(), "passed");
}

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  const options = { skip, timeout: 120_000 };
  test(`${name}: a full pool delays only a first lookup`, options, (t) => play(t, "fullPool", runtime));
  test(`${name}: hung lookups use only one thread`, options, (t) => play(t, "hangingServer", runtime));
}

test("instances take locks and reconnect by name while the pool is full", { skip, timeout: 120_000 }, (t) =>
  play(t, "cluster", RUNTIMES.Node),
);
