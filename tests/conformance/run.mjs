// Runs the suite on one surface. tests/e2e/npm/conformance starts this script and serves its requests.

import { createInterface } from "node:readline";

import { Interpreter } from "./interpreter.mjs";
import { readScenarios } from "./scenarios.mjs";
import { cli } from "./surfaces/cli.mjs";
import { http } from "./surfaces/http.mjs";
import { startInstances } from "./surfaces/instances.mjs";
import { javascript } from "./surfaces/javascript.js";
import { Remote, openTabs } from "./surfaces/remote.mjs";
import { openRoom } from "./surfaces/room.mjs";
import { workerd } from "./surfaces/workerd.mjs";

/** How many scenarios run at once. Many of them mostly wait. */
const CONCURRENCY = 4;

const setup = JSON.parse(process.argv[2]);
const filter = process.env.PAXOSKV_TEST_SCENARIO ?? "";

const host = new Remote((line) => process.stdout.write(`${line}\n`));
createInterface({ input: process.stdin })
  .on("line", (line) => host.receive(line))
  .on("close", () => process.exit(1));

async function connect() {
  if (setup.surface === "/webrtc") return openRoom(setup, host);
  if (setup.surface === "/node") return startInstances(setup);
  if (setup.origin) return openTabs(setup, host);
  const adapters = { Rust: () => host.perform, CLI: cli, HTTP: http, "/http": javascript, "/workerd": workerd };
  const adapter = adapters[setup.surface];
  return { alice: await adapter(setup, "alice"), bob: await adapter(setup, "bob") };
}

const clients = await connect();
// Tabs alone have no native seats to stop, so Bob's tab provides and withdraws the quorum.
const isAmongTabs = setup.origin && ["paxoskv", "Rust"].includes(setup.surface);
clients.cluster ??= isAmongTabs ? clients.bob : host.perform;
const interpreter = new Interpreter(setup.surface, (call) => clients[call.client](call));

const scenarios = readScenarios().filter((one) => one.surfaces.includes(setup.surface) && one.title.includes(filter));
const isDisruptive = ({ steps }) => steps.some(({ client }) => client === "cluster");
const queue = scenarios.filter((scenario) => !isDisruptive(scenario));
const work = async () => {
  while (queue.length > 0) await interpreter.play(queue.shift());
};
await Promise.all(Array.from({ length: CONCURRENCY }, work));

if (isAmongTabs) await Promise.all([clients.alice, clients.bob].map((tab) => tab({ method: "takeOneSeat" })));
for (const scenario of scenarios.filter(isDisruptive)) {
  const earlier = interpreter.failures.length;
  await interpreter.play(scenario);
  // It may have stopped before it restored the quorum.
  if (interpreter.failures.length > earlier) break;
}
if (!filter) interpreter.checkCoverage();

const { failures, steps, refusals } = interpreter;
const report = [...failures, `${steps} steps, ${refusals} refusals, ${failures.length} failures`];
const status = failures.length === 0 && steps + refusals > 0 ? 0 : 1;
process.stderr.write(report.map((line) => `[${setup.surface}] ${line}\n`).join(""), () => process.exit(status));
