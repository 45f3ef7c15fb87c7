// The port to a host's lock queue. If `plan.queues` is set, `plan.lockQueue` grants locks instead of the cluster.

/** @import { Tab } from "./tab.js" */

/** @type {(tab: Tab, request: object, timeout: number, ...signals: AbortSignal[]) => Promise<object | undefined>} */
export const takeInTurn = (tab, ...rest) => tab.plan.lockQueue.takeInTurn(tab, ...rest);

/** @type {(tab: Tab, timeout: number, ...signals: AbortSignal[]) => Promise<{ held: any[], pending: any[] }>} */
export const listQueue = (tab, ...rest) => tab.plan.lockQueue.listQueue(tab, ...rest);
