// The leader's work in docs/reference/javascript.md.

import type { Cluster } from "paxoskv/node";

declare const cluster: Cluster;
declare function answer(request: unknown): unknown;
declare function loadState(): Promise<void>;
declare function runNextJob(): Promise<void>;

cluster.election("scheduler").serve((request) => answer(request), {
  onLead: () => loadState(),
  async work({ signal }) {
    while (!signal.aborted) await runNextJob();
  },
});
