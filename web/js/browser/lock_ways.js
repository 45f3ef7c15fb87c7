// Locks are granted by a queue in the browser, or by the cluster. Neither knows of the other, so all tabs have to use the same way.

import { refused } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { acquire, held } from "./web_locks.js";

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
