// An instance that runs one job after another under a lock, and appends each start and end to the file $JOURNAL.

import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/node.js";

const record = (event) => appendFileSync(process.env.JOURNAL, `${JSON.stringify({ pid: process.pid, ...event })}\n`);

const cluster = await join("jobs", { ...JSON.parse(process.env.OPTIONS), leaveOnSignal: true });
await cluster.ready();
console.log(JSON.stringify("ready"));
for (;;) {
  await cluster.lock("job", async ({ fencingToken, signal }) => {
    record({ event: "start", fencingToken });
    await sleep(2000);
    record({ event: "end", fencingToken, stoppedBy: signal.reason?.code });
  });
}
