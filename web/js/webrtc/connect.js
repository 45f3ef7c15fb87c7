// Waits for the signalling while a room is created or joined.

import { refused } from "../common/errors.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Network } from "../webrtc.js" */
/** @import { Transports } from "./network.js" */

/** @param {Network} network A relay that is full names the limit. */
const isTemporary = ({ signalling, reason = "" }) => signalling === "unreachable" || reason.includes("(--max-");

/** @param {Network} network */
export const failureOf = ({ signalling, reason }) =>
  signalling === "unreachable" || signalling === "refused" ? refused(reason) : undefined;

/**
 * The transports redial by themselves. Without a timeout the first failure counts, so that a wrong address shows.
 *
 * @param {Tab} tab
 * @param {Transports} transports
 * @param {{ signals: AbortSignal[], timeout: number }} limits
 * @param {() => unknown} isReady
 */
export async function connect(tab, transports, { signals, timeout }, isReady) {
  const settled = () => {
    const view = transports.view();
    if (view.signalling === "connected") return isReady() && view;
    return view.signalling !== "connecting" && !(timeout < Infinity && isTemporary(view)) && view;
  };
  const failure = failureOf(await tab.changes.until(settled, tab.leaving, ...signals));
  if (failure) throw failure;
}
