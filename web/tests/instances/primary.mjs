// Four workers of `node:cluster`, with the same options. Each prints its seat.

import processes from "node:cluster";

import { join } from "../../pkg/node.js";

if (processes.isPrimary) {
  for (let worker = 0; worker < 4; worker++) processes.fork();
} else {
  const cluster = await join("jobs", JSON.parse(process.env.OPTIONS));
  await cluster.ready();
  console.log(cluster.seat ?? 0);
}
