// The code of docs/reference/javascript.md.

import { join } from "paxoskv/ws";

const cluster = await join("default", { ws: ["ws://127.0.0.1:7401"] });

/** Acquires the lock, and leaves it held. */
export function begin() {
  return cluster.lock("import", { ttl: 60_000 }, (held) => ({ token: held.fencingToken, id: held.detach() }));
}

/** Keeps the lock for another minute, or rejects with `LeaseEnded` if it is lost. */
export const proceed = (id = "") => cluster.renewSession(id);

export const finish = (id = "") => cluster.endSession(id);
