// The program of docs/recipes/job-once.md.

import { hostname } from "node:os";
import cron from "node-cron";
import { join } from "paxoskv/node";

const { PEERS = "localhost:7401", SECRET, DATA } = process.env;
const cluster = await join("jobs", { peers: PEERS.split(","), secret: SECRET, data: DATA });

const HOUR = 3_600_000;
const name = `${hostname()}/${process.pid}`;
cron.setRunCoordinator({
  // The key names the job and its tick. It outlasts every attempt to claim it.
  async shouldRun(key) {
    const { won } = await cluster.put(key, name, { timeout: HOUR, until: Date.now() + 2 * HOUR });
    return won;
  },
});

const report = ({ date }) => console.log(`${name} runs tick ${Math.floor(date / 1000)}`);
const task = cron.schedule("* * * * * *", report, { name: "report", distributed: true });

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, async () => {
    await task.stop();
    await cluster.leave({ drain: 10_000 });
  });
}
cluster.closed.then(() => task.stop());
cluster.ready().then(() => console.log("ready"), console.error);
