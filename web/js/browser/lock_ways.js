// Locks are granted by a queue in the browser, or by the cluster. Neither knows of the other, so all tabs have to use the same way.

import { refused } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { acquire, held } from "./web_locks.js";

/** After so many milliseconds the console says that locks wait for an older tab. */
const PATIENCE = 3_000;

/** See `rust_locks.js`. */
export const usedByRust = (cluster) =>
  refused(`Rust tabs use ${JSON.stringify(cluster)}, and cannot share locks with JavaScript tabs: use another name`);

/**
 * Refuses a tab that would take locks in another way than those that are there, since both could be granted one lock. Each says its way before it
 * looks, so of two that come at once one sees the other.
 */
export async function agreeOnLocks({ plan, leaving }) {
  if (plan.agreeOnLocks) return plan.agreeOnLocks({ plan, leaving });
  const [own, other] = plan.queues ? ["queue", "cluster"] : ["cluster", "queue"];
  const lock = await acquire(`paxoskv/${plan.name}/locks/${own}`, { mode: "shared", signal: leaving });
  onAbort([leaving], () => lock?.release());
  const others = await held(`paxoskv/${plan.name}/locks/${other}`);
  if (others.length === 0) return;
  if (others.some(({ rest }) => rest === "/rust")) throw usedByRust(plan.name);
  throw refused(
    `other tabs have joined ${JSON.stringify(plan.name)} ${plan.queues ? "with" : "without"} native nodes or \`memory\`: ` +
      "give all tabs of a cluster the same options, or use another name",
  );
}

/**
 * Waits until no tab of the release before is left. Those name no way, and ask the cluster. They end once they hear of a newer tab, but one may be
 * too busy for that, and hold a lock.
 */
export async function outwaitOlderTabs(cluster, signal) {
  const nodes = await held(`paxoskv/${cluster}/node/`);
  const queueing = await held(`paxoskv/${cluster}/locks/queue`);
  const older = nodes.filter((node) => !queueing.some(({ page }) => page === node.page));
  const warning = setTimeout(() => console.warn("paxoskv: a tab of an older release blocks locks: reload or close it"), PATIENCE);
  try {
    for (const { rest } of older) (await acquire(`paxoskv/${cluster}/node/${rest}`, { mode: "shared", signal }))?.release();
  } finally {
    clearTimeout(warning);
  }
}
