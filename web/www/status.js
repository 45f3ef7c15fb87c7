// The cluster's health, in the header and in the event log.

import { HOST } from "./config.js";
import { $, setText, strong } from "./dom.js";
import { health, isSyncing, isUp, quorumWord } from "./seats.js";
import { log } from "./timeline.js";

/** @typedef {{ clusterSize: number, quorum: boolean, seats: { seat: number, state: string }[] }} Status */

/** The kind of event for a lost quorum. Among tabs, that can be part of a handover. */
const LOSS = HOST === "node" ? "wrong" : "notice";

/** A seat that moves to another tab looks lost for a moment. A loss is logged after this long, in milliseconds. */
const HANDOVER = HOST === "node" ? 0 : 3000;

/** @type {Map<number, ReturnType<typeof setTimeout>>} By seat, the timer that logs its loss. */
const losses = new Map();

/** @param {Status} status */
const count = ({ seats, clusterSize }) => `${seats.filter(isUp).length} of ${clusterSize}`;

/** @param {Status | string} status The status, or the reason why it is unknown. */
export function showQuorum(status) {
  const isKnown = typeof status !== "string";
  $("quorum")?.setAttribute("data-quorum", isKnown ? health(status) : "unknown");
  setText($("quorum-text"), isKnown ? `${quorumWord(status)}: ${count(status)}` : status);
}

/**
 * @param {Status} before
 * @param {Status} now
 */
export function logChanges(before, now) {
  for (const seat of now.seats) {
    const was = before.seats.find((other) => other.seat === seat.seat);
    if (seat.state === "waiting") continue;
    if (seat.state !== "lost") clearTimeout(losses.get(seat.seat));
    if (seat.state === "self" || !was || isUp(was) === isUp(seat)) continue;
    /** @type {(kind: string, became: string) => void} */
    const report = (kind, became) => log(kind, "Seat ", strong(String(seat.seat)), became);
    if (seat.state === "lost") losses.set(seat.seat, setTimeout(report, HANDOVER, "wrong", " is not responding"));
    else report("cluster", isUp(seat) ? " is taken" : " is free");
  }
  if (quorumWord(before) === quorumWord(now)) return;
  if (isSyncing(now)) return log("cluster", "The seats are connected, and sync before they vote");
  log(now.quorum ? "cluster" : LOSS, `There is ${now.quorum ? "a" : "no"} quorum: ${count(now)} seats`);
}
