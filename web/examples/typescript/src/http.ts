// The client for a node's HTTP.

import { join } from "paxoskv";
import { type Client, PaxosError, connect } from "paxoskv/http";

export async function theme(cluster: Client): Promise<string> {
  const found = await cluster.get<string>("config/theme", { timeout: 1_000 });
  return found?.value ?? "light";
}

export async function tour(): Promise<void> {
  const cluster = connect("http://127.0.0.1:7401", { pass: "pass1.…" });
  const same: Client = await join({ ticket: "pass1.…", http: "http://127.0.0.1:7401" });
  await same.get("founder");
  const { won, generation } = await cluster.put("founder", { name: "anna" }, { erasable: true });
  const token: number = await cluster.lock("printer", { ttl: 30_000 }, (held) => held.fencingToken);
  console.log(won, generation, token, await theme(cluster));
  try {
    for await (const { value, vacant } of cluster.watch<string>("founder")) console.log(vacant ? "nobody" : value);
  } catch (error) {
    if (error instanceof PaxosError && error.code === "Refused") return;
    throw error;
  }
}
