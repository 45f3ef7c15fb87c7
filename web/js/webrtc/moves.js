// Moves a tab from its room to a new one. It leaves the old room only once it is in the new.

import { clock } from "../common/clock.js";
import { PaxosError, invalid } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { nextSecret } from "./family.js";
import { readFollowing, readRecovery } from "./options.js";
import { hasQuorum, needless, restoreInto } from "./recovery.js";
import { create, enter, leave } from "./stay.js";

/** @import { Stay } from "./stay.js" */
/** @typedef {Record<string, any>} Options */

/** How long a successor's members may be away after it was joined, as for a reload, in milliseconds. */
const RETURNING = 10_000;

/** The members of a recovered room forget its figures when they reload. */
const UNKNOWN = { age: undefined, merged: 0, skipped: 0 };

/** @type {(old: Stay, given: unknown) => Promise<Stay>} */
export async function follow(old, given) {
  return move(old, "following", readFollowing(old.options, given), enterSuccessor);
}

/** @type {(old: Stay, given: unknown) => Promise<Stay>} */
export async function recover(old, given) {
  const { options, announce } = readRecovery(old.options, given);
  return move(old, "recovering", options, announce ? recoverTogether : recoverAlone);
}

/** @type {(old: Stay, doing: string, options: Options, find: typeof enterSuccessor) => Promise<Stay>} */
async function move(old, doing, options, find) {
  const { tab } = old;
  tab.leaving.throwIfAborted();
  const late = () => new PaxosError("Timeout", `timed out while ${doing}: increase options.timeout`);
  const next = await clock.within(options.timeout, late, (/** @type {AbortSignal} */ timeout) =>
    find(old, { ...options, signal: anySignal(timeout, tab.leaving, options.signal) }),
  );
  // Others may stay in an old room that still works. The hand-over to them need not delay the caller.
  const handsOver = tab.node.status.quorum;
  leave(tab, handsOver);
  if (!handsOver) await tab.closed;
  return next;
}

/** @type {(old: Stay, options: Options) => Promise<Stay>} */
async function enterSuccessor({ succession, identity }, options) {
  await succession.start(options.signal);
  options.signal.throwIfAborted();
  if (!succession.successor) throw invalid("no successor of this room is known: wait for one with successors()");
  const { ticket, recovered } = succession.successor;
  const next = await enter(ticket, options, { identity, recovered: { ...UNKNOWN, ...recovered, followed: true } });
  const deserted = () => {
    succession.forget(ticket);
    return new PaxosError("NoQuorum", "nobody in the new room is online: wait for its members, or call recover");
  };
  const isUseful = () => next.succession.hasData || next.succession.successor;
  const wait = (/** @type {AbortSignal} */ late) => next.tab.changes.until(isUseful, late, options.signal);
  await clock.within(RETURNING, deserted, wait).catch((error) => {
    next.tab.leave();
    throw error;
  });
  return next;
}

/** @type {(old: Stay, options: Options) => Promise<Stay>} */
async function recoverAlone({ tab }, options) {
  if (await hasQuorum(tab, options.signal)) throw needless();
  return create(options, { fillStore: (name) => restoreInto(tab, name, options.storage, options.signal) });
}

/** @type {(old: Stay, options: Options) => Promise<Stay>} */
async function recoverTogether(old, options) {
  const next = await createIfElected(old, options);
  if (next) return next;
  const { signal } = options;
  const joined = await enterSuccessor(old, readFollowing({ ...options, vote: old.options.vote }, { signal }));
  if (joined.tab.node.status.quorum) return joined;
  // The successor has lost its majority too, and has the later data.
  return move(joined, "recovering", options, recoverTogether).catch((error) => {
    if (joined.tab.node.status.quorum && !signal.aborted) return joined;
    joined.tab.leave();
    throw error;
  });
}

/** @type {(old: Stay, options: Options) => Promise<Stay | undefined>} `undefined` if there is a successor. */
async function createIfElected({ tab, ticket, identity, succession }, options) {
  const { signal, storage } = options;
  await succession.start(signal);
  if (succession.successor) return undefined;
  succession.bid();
  try {
    // The bids spread while the room has time to answer.
    if ((await hasQuorum(tab, signal)) && !succession.successor) throw needless();
    await succession.elect(signal);
    if (succession.successor) return void succession.withdraw();
    const fillStore = (/** @type {string} */ name) => restoreInto(tab, name, storage, signal);
    return await create(options, { secret: nextSecret(ticket), identity, fillStore });
  } catch (error) {
    succession.withdraw();
    throw error;
  }
}
