// The README's tab.

import { join } from "paxoskv/lite";

const cluster = await join("demo");
const { value, won } = await cluster.put("leader", { name: "anna" }, { session: cluster.session });
console.log(won ? "I lead" : `${value.name} leads`);
for await (const { vacant } of cluster.watch("leader")) if (vacant) location.reload();

await cluster.lock("printer", async (held) => { await print({ token: held.fencingToken, signal: held.signal }); });

declare function print(how: { token: number; signal: AbortSignal }): Promise<void>;
