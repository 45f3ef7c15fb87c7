// Records the directories of three seats and a spare that run `paxoskv/node` from `web/pkg`:
//
//     node web/tests/instances/record.mjs tests/compat/fixtures/COMMIT

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";

import { run, settings } from "./support.mjs";

const options = await settings(4);
const cleanup = { after: (kill) => process.on("exit", kill) };
const instances = options.peers.map(() => run(cleanup, options));
await Promise.all(instances.map(({ ask }) => ask("ready")));
const [expected, stores] = [await instances[0].ask("fill"), await instances[0].ask("stores")];
for (const { child } of instances) child.kill("SIGKILL");
await Promise.all(instances.map(({ exited }) => exited));
writeFileSync(`${options.data}/expected.json`, JSON.stringify({ expected, stores }));
// The locks are sockets, which tar cannot store.
execFileSync("tar", ["-czf", `${process.argv[2]}/node-instances.tar.gz`, "--exclude=lock-*", "-C", options.data, "."]);
