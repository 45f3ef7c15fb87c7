// The README's instance.

import { join } from "paxoskv/node";

const peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
const cluster = await join("node-demo", { peers, leaveOnSignal: true }); // on SIGTERM, running jobs finish first
await cluster.lock("report", ({ fencingToken }) => console.log(`my turn, with token ${fencingToken}`));
