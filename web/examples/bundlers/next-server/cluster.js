import { join } from "paxoskv/node";

/** Next bundles this module once for each of its layers, so the instance is kept in a global variable. */
export function getCluster() {
  return (globalThis.cluster ??= join("next", { peers: process.env.PEERS, data: process.env.DATA }));
}
