// `join(…, { seat: "free" })`: a seat that no other device has.

import { unlessStalled } from "../browser/stall.js";
import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sleep as pause } from "../common/sleep.js";
import { unlessAborted } from "../common/waiting.js";
import { seatsUpTo } from "../member/plan.js";

/** How long the cluster has at least to say which seats are free, and then to say that the tab may have one. */
const PATIENCE = 10_000;

/** Getting a seat may take this many times as long as getting the first status. */
const SEATING_FACTOR = 4;

/** For how long another device has to be in the same seat. A founding that is under way ends before. */
const CERTAIN = 2_000;

/** The interval between requests for the status, in milliseconds. */
const POLL = 100;

/** The lock under which a device starts to wait for a seat that the cluster has yet to get. */
const TURN = "paxoskv/free-seat";

/** `join` joins with the caller's options and some more. */
export async function joinFreeSeat(join, plan, signal, timeout = 0) {
  const members = [];
  try {
    return await findSeat((more) => join(more).then((member) => (members.push(member), member)), plan, signal, timeout);
  } catch (error) {
    await Promise.all(members.map((member) => member.leave()));
    throw error;
  }
}

async function findSeat(join, { sizeByTicket }, signal, timeout) {
  const deadline = performance.now() + (timeout || Infinity);
  const observer = await join({ seat: [] });
  const started = performance.now();
  const first = await observer.status({ timeout: Math.max(PATIENCE, timeout), signal });
  const patience = Math.max(PATIENCE, Math.ceil(SEATING_FACTOR * (performance.now() - started)));
  const tried = new Set();
  async function take({ clusterSize }, seats) {
    for (const seat of seats) {
      if (tried.has(seat)) continue;
      tried.add(seat);
      const joined = await join({ clusterSize, seat });
      if (await keeps(observer, joined, seat, signal, patience)) return joined;
      await joined.leave();
    }
  }
  async function takeAny() {
    const status = await observer.status({ timeout: patience, signal }).catch((error) => {
      if (error?.code === "Closed") throw error;
      return first;
    });
    return take(status, [...emptySeats(status), ...laterSeats(status, sizeByTicket)]);
  }
  // One that this device has had is lost in the eyes of the others.
  let joined = await take(first, [...(await seatsBefore(first.cluster)), ...emptySeats(first)]);
  const { length } = laterSeats(first, sizeByTicket);
  if (!joined && length > 0) {
    const forLock = Math.min(length * patience, (deadline - performance.now()) / 2);
    joined = await inTurn(observer, { timeout: Math.max(1, forLock), statusTimeout: patience, signal }, takeAny);
  }
  if (!joined) return observer;
  await observer.leave();
  return joined;
}

function emptySeats({ clusterSize, seats }) {
  const empty = seats.filter(({ seat, state }) => state === "empty" && seat <= clusterSize).map(({ seat }) => seat);
  // In seat 1 this device could not vote on the bootstrap, and the founder may only be restarting.
  if (empty[0] === 1 && !seats.some(({ store }) => store)) empty.push(empty.shift());
  return empty;
}

/** A cluster gets the seats that its ticket says, and one of one seat two more, when there are devices for them. */
function laterSeats({ clusterSize, seats }, sizeByTicket) {
  const size = sizeByTicket ? Math.max(sizeByTicket, clusterSize === 1 ? 3 : 0) : 0;
  return seatsUpTo(size).filter((seat) => !find(seats, seat));
}

/**
 * Runs `task` once, on one device at a time. If two waited under one number, the cluster would give one of them the
 * next seat, to which a running member cannot move. If the lock cannot be had, only `keeps` tells them apart.
 */
async function inTurn(observer, { timeout, statusTimeout, signal }, task) {
  let result;
  const [once, waiting] = [() => (result ??= task()), new AbortController()];
  quorumIsLost(observer, statusTimeout, waiting.signal).catch(ignore).then(() => waiting.abort());
  await unlessAborted(observer.lock(TURN, { timeout, signal: waiting.signal }, once), signal).catch(ignore);
  waiting.abort();
  // A slow release must not cost the device a seat that it has taken.
  if (!result) signal?.throwIfAborted();
  return once();
}

/** `join` does not wait for a quorum, but a cluster that grows lacks one for a moment. */
async function quorumIsLost(observer, timeout, signal) {
  for (let lostAt; ; await pause(POLL)) {
    const { quorum } = await observer.status({ timeout, signal });
    lostAt = quorum ? undefined : (lostAt ?? performance.now());
    if (!quorum && performance.now() - lostAt >= CERTAIN) return;
  }
}

const find = (seats, wanted) => seats.find(({ seat }) => seat === wanted);

/** The seats whose stores this browser has. */
async function seatsBefore(cluster) {
  const databases = (await unlessStalled(Promise.resolve(globalThis.indexedDB?.databases?.()))) ?? [];
  const start = `paxoskv/${cluster}/`;
  return databases.flatMap(({ name }) => (name?.startsWith(start) ? [Number(name.slice(start.length))] : [])).filter(Number.isInteger);
}

/** Whether the others let it sit there, or wait. Another device may have been quicker. */
async function keeps(observer, joined, seat, signal, patience) {
  const over = anySignal(AbortSignal.timeout(patience), signal);
  const refused = joined.closed.then(() => false);
  const sits = async () => {
    try {
      for await (const { quorum, seats } of joined.statuses({ signal: over })) {
        const own = find(seats, seat);
        if (own?.state === "waiting") return own.store === (await firstAt(observer, seat, over));
        // Until the roster names a store, each device that has come for the seat takes it for its own.
        if (quorum && own?.state === "self" && own.store) return true;
        // Another device came for it at the same moment. Before the cluster is founded either may get it.
        if (own?.state === "connected") {
          await pause(CERTAIN);
          const later = await joined.status({ timeout: Infinity, signal: over });
          if (find(later.seats, seat)?.state === "connected") return false;
        }
      }
    } catch {
      signal?.throwIfAborted();
    }
    // Without a quorum nobody can say.
    return true;
  };
  return Promise.race([refused, sits()]);
}

/** The store that waits for a seat, in the eyes of the cluster. Where several do, the first that came counts. */
async function firstAt(observer, seat, signal) {
  for (;;) {
    const { seats } = await observer.status({ timeout: Infinity, signal });
    const { store } = find(seats, seat) ?? {};
    if (store) return store;
    await pause(POLL);
  }
}
