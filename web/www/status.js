// The cluster's health, in the header and in the event log.

import { HOST } from "./config.js";
import { $, setText, strong } from "./dom.js";
import { health, isSyncing, isUp, quorumWord } from "./seats.js";
import { log } from "./timeline.js";

/** @typedef {{ clusterSize: number, quorum: boolean, seats: { seat: number, state: string }[] }} Status */

/** The kind of event for a lost seat or quorum. Among tabs, that is part of every handover. */
const LOSS = HOST === "node" ? "wrong" : "cluster";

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
    if (["self", "waiting"].includes(seat.state) || !was || isUp(was) === isUp(seat)) continue;
    const became = isUp(seat) ? " is taken" : seat.state === "lost" ? " is not responding" : " is free";
    log(seat.state === "lost" ? LOSS : "cluster", "Seat ", strong(String(seat.seat)), became);
  }
  if (quorumWord(before) === quorumWord(now)) return;
  if (isSyncing(now)) return log("cluster", "The seats are connected, and sync before they vote");
  log(now.quorum ? "cluster" : LOSS, `There is ${now.quorum ? "a" : "no"} quorum: ${count(now)} seats`);
}
