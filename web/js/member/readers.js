// Warns when two loops compete for the messages of one session.

import { warn } from "../common/warn.js";
import { Iteration } from "./calls.js";

const SEVERAL_LOOPS =
  "two messages() loops are reading one mailbox, and each message reaches only one of them; " +
  'use subscribe from "paxoskv/messages" to give every listener every message';

/** @typedef {{ session: string, signals: (AbortSignal | undefined)[] }} Wait */

/** @type {WeakMap<object, Set<Wait>>} For each member, the loops that are waiting for a message. */
const waiting = new WeakMap();

/**
 * Only waiting counts, because an iterator that was dropped after one message takes no more.
 *
 * @type {(member: object, session: string, messages: Iteration, signal?: AbortSignal) => Iteration}
 */
export function warnOfOtherReaders(member, session, messages, signal) {
  const waits = waiting.get(member) ?? new Set();
  waiting.set(member, waits);
  const own = { session, signals: [messages.ended, signal] };
  /** @param {Wait} wait */
  const competes = (wait) => wait.session === session && !wait.signals.some((one) => one?.aborted);
  const take = async () => {
    if ([...waits.add(own)].filter(competes).length > 1) warn(SEVERAL_LOOPS);
    try {
      return (await messages.next()).value;
    } finally {
      waits.delete(own);
    }
  };
  return new Iteration(take, undefined, () => void messages.return(undefined));
}
