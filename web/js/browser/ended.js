// Notices nodes that have ended while nobody was there.
//
// Each node without a seat is entered in a database of its cluster, under the name that it has there, with that of the Web Lock that it holds. A
// seat that starts watches all these locks. So what a node held is free at once when the browser is started again after a crash. Where any of
// this fails, the node's sessions end after the grace.

import { clock } from "../common/clock.js";
import { Database, result } from "./database.js";
import { held, whenFree } from "./web_locks.js";

/** How long it takes at most until all seats have noticed that a node has ended, in milliseconds. */
const NOTICED = 60_000;
/** The first and the longest pause before a node tries again to enter itself, in milliseconds. */
const [FIRST_PAUSE, LONGEST_PAUSE] = [250, 30_000];

async function transact(cluster, mode, work, retry = (attempt) => attempt()) {
  const database = new Database();
  try {
    await retry(() => database.open(`paxoskv/${cluster}/nodes`, 1, (made) => made.createObjectStore("nodes")));
    // Without the commit, a tab that is frozen now would block the others.
    const run = ({ nodes }, commit) => {
      const outcome = work(nodes);
      commit();
      return outcome;
    };
    return await retry(() => database.transact(mode, run));
  } catch {
    return undefined;
  } finally {
    database.close();
  }
}

/**
 * Enters a node, and resolves after the first attempt. If that fails, others follow until the node has `ended`.
 * `retry` is that of `room.js`.
 */
export async function enter(cluster, incarnation, lockName, retry, ended, pause = FIRST_PAUSE) {
  if (await transact(cluster, "readwrite", (nodes) => nodes.put(lockName, incarnation), retry)) return;
  const again = () => enter(cluster, incarnation, lockName, retry, ended, Math.min(2 * pause, LONGEST_PAUSE));
  clock.sleep(pause, ended).then(() => ended.aborted || again());
}

/** Tells a seat which of the nodes that were entered end, or have ended. Later these are removed, unless the seat has `ended` before. */
export async function watchEnds(cluster, links, ended) {
  const read = (nodes) => Promise.all([nodes.getAllKeys(), nodes.getAll()].map(result));
  const [incarnations, locks] = (await transact(cluster, "readonly", read)) ?? [[], []];
  incarnations.forEach((left, at) => whenFree(locks[at], () => links.notify({ left }), ended));
  await clock.sleep(NOTICED, ended);
  if (ended.aborted) return;
  const alive = new Set((await held("")).map(({ rest }) => rest));
  // This node holds one, so without any the browser has not answered.
  if (alive.size === 0) return;
  const gone = incarnations.filter((_, at) => !alive.has(locks[at]));
  await transact(cluster, "readwrite", (nodes) => gone.forEach((incarnation) => nodes.delete(incarnation)));
}
