// The README's instance.

import { join } from "paxoskv/node";

const cluster = await join("node-demo", { peers: ["localhost:7401", "localhost:7402", "localhost:7403"] });
await cluster.lock("report", ({ fencingToken }) => console.log(`my turn, with token ${fencingToken}`));
