// Streams that restart, or that last as long as their member.

import { unlessAborted } from "../common/waiting.js";
import { Iteration } from "./calls.js";
import { messages, openSession } from "./session.js";

/** @import { Tab } from "./tab.js" */
/** @typedef {{ session: { ended: Promise<void> }, isClosed?: boolean }} Own */

/**
 * Lets the application's own `leave()` end a stream without an error. A stream that starts later still fails, or a
 * loop that restarts it until it gets `Closed` would spin.
 *
 * @param {Tab} tab
 * @param {Iteration} items
 */
export function untilLeave(tab, items) {
  if (tab.leaving.aborted || tab.plan.throwOnLeave) return items;
  const take = async () => {
    try {
      return (await items.next()).value;
    } catch (error) {
      if (!tab.hasQuit || error !== tab.leaving.reason) throw error;
    }
  };
  return new Iteration(take, undefined, () => void items.return(undefined));
}

/**
 * The messages to a member's own session, and to each one that replaces it, unless the application has closed it.
 *
 * @param {Tab} tab
 * @param {{ signal?: AbortSignal, endWithSession?: boolean }} options
 */
export function ownMessages(tab, { signal, endWithSession }) {
  /** @type {{ received: Iteration | undefined, own: Own } | undefined} */
  let mailbox;
  const hasLeft = () => tab.leaving.aborted || tab.node.hasEnded;
  /** @param {AbortSignal[]} signals */
  const open = async (signals) => {
    const opening = openSession(tab, true, { timeout: Infinity, signal: undefined });
    const own = await unlessAborted(opening, ...signals);
    const { session, opened } = own;
    // A session that was closed meanwhile has given up its handle.
    const isOpen = tab.sessions.get(session.id)?.opened === opened;
    const received = isOpen ? messages(tab, session.id, () => opened.messages(), signal) : undefined;
    return { received, own };
  };
  /** @param {AbortSignal[]} signals */
  const take = async (...signals) => {
    try {
      for (; !hasLeft(); mailbox = undefined) {
        mailbox ??= await open(signals);
        const message = (await unlessAborted(mailbox.received?.next(), ...signals))?.value;
        if (message || mailbox.own.isClosed) return message;
        await unlessAborted(mailbox.own.session.ended, ...signals);
        if (endWithSession) return undefined;
      }
    } catch (error) {
      mailbox?.received?.return(undefined);
      if (!hasLeft() && Object(error).code !== "Closed") throw error;
    }
  };
  return new Iteration(take, signal, () => void mailbox?.received?.return(undefined));
}
