// Records the directories of plain, elastic, recovered and restored instances that run `paxoskv/node` from `web/pkg`:
//
//     node web/tests/instances/record.mjs tests/compat/fixtures/COMMIT

import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";

import { RUNTIMES, run, settings, until } from "./support.mjs";

const context = { after: (kill) => process.on("exit", kill) };
const BACKUP = `${(await settings(0)).data}/backup`;

/** Starts the instances one after the other, so that the first gets the directory `node-1`, and so on. */
async function start(options) {
  const instances = [];
  for (const listen of options.peers) {
    instances.push(run(context, { ...options, listen }, RUNTIMES.Node, "instance.mjs", { BACKUP }));
    await instances.at(-1).ask("memory");
  }
  await hasSeats(instances[0], Math.min(instances.length, 3));
  await Promise.all(instances.map(({ ask }) => ask("ready")));
  return instances;
}

const hasSeats = ({ ask }, count) => until(context, async () => (await ask("size")) === count);

async function kill(instances) {
  for (const { child } of instances) child.kill("SIGKILL");
  await Promise.all(instances.map(({ exited }) => exited));
}

async function record(name, { data }, instances) {
  const [expected, stores] = [await instances[0].ask("fill"), await instances[0].ask("stores")];
  await kill(instances);
  writeFileSync(`${data}/expected.json`, JSON.stringify({ expected, stores }));
  // The locks are sockets, which tar cannot store.
  execFileSync("tar", ["-czf", `${process.argv[2]}/node-${name}.tar.gz`, "--exclude=lock-*", "-C", data, "."]);
}

/** Three seats and a spare. */
async function plain() {
  const options = await settings(4);
  await record("instances", options, await start(options));
}

/** One of three leaves with its directory, so one seat and a spare remain. */
async function elastic() {
  const options = { ...(await settings()), elastic: true };
  const [first, second, leaver] = await start(options);
  await first.ask("count");
  leaver.child.stdin.end();
  await leaver.exited;
  rmSync(`${options.data}/node-3`, { recursive: true });
  await hasSeats(first, 1);
  await record("elastic", options, [first, second]);
}

/** The first of three recovers alone. The second's directory keeps a seat of the old cluster. */
async function recovered() {
  const options = await settings();
  const [survivor, second, third] = await start(options);
  await kill([third]);
  // With two seats left, every write reaches the survivor's store.
  await survivor.ask("count");
  await kill([second]);
  rmSync(`${options.data}/node-3`, { recursive: true });
  await until(context, () => survivor.ask("recover"));
  await record("recovered", options, [survivor]);
}

/** One instance starts from a backup, so the cluster has yet to grow. */
async function restored() {
  const old = await start(await settings(1));
  await old[0].ask("count");
  await old[0].ask("backup");
  await kill(old);
  const options = { ...(await settings(1)), restoreFrom: BACKUP };
  await record("restored", options, await start(options));
}

for (const scenario of [plain, elastic, recovered, restored]) await scenario();
