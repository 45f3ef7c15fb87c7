// Holds a lock through `paxoskv/ws` and echoes its input. Exits with status 5 if the lock is lost.

import { join } from "../../../../web/pkg/ws/paxoskv.js";

const [, , name, address, grace] = process.argv;
const cluster = await join(name, { ws: `ws://${address}`, sessionGrace: Number(grace) });
await cluster.lock("door", async ({ signal }) => {
  signal.onabort = () => process.exit(5);
  console.log("held");
  for await (const chunk of process.stdin) process.stdout.write(chunk);
  signal.onabort = null;
});
await cluster.leave();
