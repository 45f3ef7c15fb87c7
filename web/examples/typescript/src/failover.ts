// Further code of docs/reference/http-client.md.

import { PaxosError, connect } from "paxoskv/http";

const cluster = connect(["https://kv1:7401", "https://kv2:7401", "https://kv3:7401"]);

await cluster.update("visits", (count) => Number(count) + 1, { guess: false });

try {
  await cluster.put("orders/17", "paid", { timeout: 5_000 });
} catch (error) {
  if (!(error instanceof PaxosError && error.outcomeUnknown)) throw error;
  console.log("the put may have taken effect:", await cluster.get("orders/17"));
}

await cluster.lock("import", { ttl: 30_000, wait: 5_000 }, async ({ fencingToken, signal }) => {
  await fetch(`https://app.example.org/import?token=${fencingToken}`, { method: "POST", signal });
});

const config = new Map();
for await (const { key, value, vacant } of cluster.watchPrefix("config/", { onReset: () => config.clear() })) {
  if (vacant) config.delete(key);
  else config.set(key, value);
}
