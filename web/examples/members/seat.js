// A seat outside of browsers: `node seat.js default 3 seat-3 ws://127.0.0.1:7401`. Its store is in that folder, or with `-` in memory.

import { join } from "paxoskv/ws";

const [, , name, seat, data, ...nodes] = process.argv;
const cluster = await join(name, { ws: nodes, seat: Number(seat), ...(data === "-" ? { memory: true } : { data }) });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => cluster.leave({ drain: 10_000 }));

for await (const { quorum } of cluster.statuses()) if (quorum) break;
console.log(`seat ${cluster.seat} is up`);
console.log((await cluster.closed).message);
