// Adds the lock queue to a member's plan, for `member/queue_port.js`. Other hosts do not download it.

import { makePlan as makeMemberPlan } from "../member/plan.js";
import { listQueue, takeInTurn } from "./queue.js";

/** @param {Parameters<typeof makeMemberPlan>} given */
export const makePlan = (...given) => ({ ...makeMemberPlan(...given), lockQueue: { listQueue, takeInTurn } });
