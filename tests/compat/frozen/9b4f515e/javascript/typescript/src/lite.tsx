// One tab of a browser leads, with "paxoskv/lite": by itself, and in a component.

import { PaxosError, join } from "paxoskv/lite";
import { useCluster, useKey, useLeader, usePresence } from "paxoskv/react";

const cluster = await join("app");
const { won } = await cluster.put("greeted", true, { expiresIn: 3_600_000 });
if (won) console.log("hello");

try {
  await cluster.lock("sync", { ifAvailable: true }, async (held) => {
    if (held) await fetch("/sync", { signal: held.signal, headers: { token: String(held.fencingToken) } });
  });
} catch (error) {
  if (!(error instanceof PaxosError && error.code === "LeaseEnded")) throw error;
}

await cluster.get("greeted", { timeout: 1000 });
await cluster.election("player").campaign(null, { steal: true, timeout: 1000 });
// @ts-expect-error lite has no TTL sessions
await cluster.election("player").campaign(null, { ttl: 1000 });

/** Says who leads. */
export function Banner() {
  const cluster = useCluster(join, "app");
  const { held, leader } = useLeader(cluster, "chair", "anna");
  usePresence(cluster, "anna")?.map(({ value }) => value.trim());
  const theme = useKey<string>(cluster, ["theme", "anna"], { onQuorum: console.log });
  return <p className={theme?.value ?? "light"}>{held ? "This tab leads" : `${leader?.value} leads`}</p>;
}
