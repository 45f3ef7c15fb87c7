// A member's ID, which survives a reload. It is derived from a random seed of the device, the room's family, and a
// number that tells the device's tabs apart. A tab holds its number as a Web Lock, because a duplicate of a tab gets a
// copy of its `sessionStorage`.

import { randomHex } from "../browser/channel.js";
import { renewLocks } from "../browser/lock_manager.js";
import { acquire } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { ignore, messageOf } from "../common/errors.js";
import { warn } from "../common/warn.js";
import { derive, toHex } from "./family.js";

/** @import { Ticket } from "./ticket.js" */

const SEED = "paxoskv/device";

/** The lengths of a seed and of an ID, in bytes. */
const [SEED_LENGTH, ID_LENGTH] = [16, 8];

/** How long the page before a reload may take to release its number, in milliseconds. */
const RELEASING = 1_000;

/** It passes from a room to its successor, and is free once all its users have released it. */
export class Identity {
  #users = 1;
  #free;

  /** @param {string} id */
  constructor(id, free = ignore) {
    this.id = id;
    this.#free = free;
  }

  share() {
    this.#users += 1;
    return this;
  }

  release() {
    this.#users -= 1;
    if (this.#users === 0) this.#free();
  }
}

/**
 * In a busy page, the timer can fire before even a free lock is granted, so the first attempt has none.
 *
 * @type {(lock: string, patience: number) => Promise<{ release(): void } | undefined>}
 */
async function reclaim(lock, patience) {
  const wait = (/** @type {AbortSignal} */ signal) => acquire(lock, { signal });
  return (await acquire(lock, { ifAvailable: true })) ?? clock.within(patience, ignore, wait).catch(ignore);
}

/** @type {(name: string, patience: number) => Promise<{ number: number, release(): void }>} */
async function takeNumber(name, patience) {
  const previous = sessionStorage.getItem(name);
  const kept = previous && (await reclaim(`${name}/${previous}`, patience));
  if (kept) return { number: Number(previous), release: kept.release };
  for (let number = 0; ; number++) {
    sessionStorage.setItem(name, String(number));
    const lock = await acquire(`${name}/${number}`, { ifAvailable: true });
    if (lock) return { number, release: lock.release };
  }
}

/** @type {(ticket: Ticket, options: Record<string, any>) => Promise<Identity>} */
export async function identify(ticket, { memberId, timeout }) {
  if (memberId || !globalThis.document) return new Identity(memberId ?? randomHex(ID_LENGTH));
  const hash = async (/** @type {string} */ purpose) => toHex((await derive(ticket, purpose)).subarray(0, ID_LENGTH));
  try {
    await renewLocks();
    const seed = localStorage.getItem(SEED) ?? randomHex(SEED_LENGTH);
    localStorage.setItem(SEED, seed);
    const { number, release } = await takeNumber(`paxoskv/tab-${await hash("tab")}`, Math.min(RELEASING, timeout / 2));
    return new Identity(await hash(`member ${seed} ${number}`), release);
  } catch (error) {
    warn(`memberId will change on a reload, unless you pass one to join: ${messageOf(error)}`);
    return new Identity(randomHex(ID_LENGTH));
  }
}
