// A member outside of browsers: `node member.js default anna ws://127.0.0.1:7401`, and likewise with `deno run --allow-all` and with `bun`.

import { join } from "paxoskv/ws";

const [, , name, own, ...nodes] = process.argv;
const cluster = await join(name, { ws: nodes });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => cluster.leave({ drain: 10_000 }));

try {
  const { value: first } = await cluster.put("first", own);
  await cluster.lock("printer", async (held) => {
    console.log(`${own} has token ${held.fencingToken}, and ${first} was first`);
  });
} catch (error) {
  // A signal ends the wait.
  if (error.code !== "Closed") throw error;
}
await cluster.leave();
