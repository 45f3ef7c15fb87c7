// Locks, as the Web Locks API has them. Tabs alone queue for them in the browser (`queue.js`); all others ask the cluster.

import { held, post } from "../browser/web_locks.js";
import { clock } from "../common/clock.js";
import { encode } from "../common/encode.js";
import { invalid } from "../common/errors.js";
import { refuseOptions } from "../common/ignored.js";
import { named } from "../common/names.js";
import { text } from "../common/options.js";
import { MAX_KEY, MAX_VALUE } from "../common/sizes.js";
import { readCall } from "./call_options.js";
import { Iteration, retryOverloaded } from "./calls.js";
import { fromCluster, hold } from "./held.js";
import { listing, readListOptions } from "./listings.js";
import { presentHolder, queuedHolders } from "./lock_details.js";
import { listQueue, takeInTurn } from "./queue_port.js";
import { openSession } from "./session.js";

/** A request that has waited for so many milliseconds is shown to other tabs. Most are over before, and cost nothing more. */
const SHOWN = 50;

/** The beginning of the names of Web Locks that stand for requests that wait. */
const waitingIn = (cluster) => `paxoskv/${cluster}/waiting/`;

/** The node of a session. */
const clientOf = (session) => session.split(".")[0];

/** Calls a function while this tab holds a lock. */
export async function lock(tab, given, options, task) {
  // The browser's queue takes longer names than a cluster.
  const name = text(given, "name", tab.plan.queues ? MAX_VALUE : MAX_KEY);
  if (typeof options === "function") refuseOptions(task, "lock takes its options before the callback");
  if (typeof options === "function") [options, task] = [undefined, options];
  if (typeof task !== "function") throw invalid("lock: expected a callback function");
  const checked = readCall(tab, "lock", options, "mode limit ifAvailable steal by ttl session timeout signal");
  const { mode: asked = "exclusive", limit, ifAvailable, steal, by = true, ttl, session, ...timed } = checked;
  const tenure = ttl === undefined && session === undefined ? undefined : { ttl, session };
  const mode = limit > 1 ? "shared" : asked;
  const request = { name, mode, limit, by, ifAvailable, steal, tenure };
  const take = tab.plan.queues ? queueUp : askCluster;
  const what = named("lock", name);
  const wait = (signal) => take(tab, request, { ...timed, signal, session, what, value: name + by });
  const owner = await tab.drain.acquire(what, timed.signal, wait);
  if (!owner) return task(null);
  try {
    const result = await tab.drain.call(owner.held, () => task(Object.assign(owner.held, { name, mode })));
    owner.check();
    return result;
  } finally {
    await owner.dispose();
  }
}

const queueUp = (tab, request, timed) => hold(tab, (timeout, ...signals) => takeInTurn(tab, request, timeout, ...signals), timed);

function askCluster(tab, { name, mode, limit, by, ifAvailable, steal, tenure = {} }, timed) {
  const { Otherwise } = tab.plan.wasm;
  const otherwise = ifAvailable ? Otherwise.GiveUp : steal ? Otherwise.Steal : Otherwise.Wait;
  const prepare = (core, timeout) => core.lock(name, encode(by), mode === "shared" && !limit, otherwise, timeout, limit);
  const take = fromCluster(tab, tenure, prepare);
  const request = { name, mode, clientId: tab.id };
  return hold(tab, take, timed, request, (over) => tab.plan.tabs && show(tab, request, over));
}

/** Lets other tabs see that a request waits, until that is `over`. */
function show(tab, request, over) {
  const name = waitingIn(tab.plan.name) + JSON.stringify([Date.now(), request]);
  const alarm = () => post(name, over);
  clock.set(alarm, performance.now() + SHOWN);
  over.addEventListener("abort", () => clock.clear(alarm));
}

/** Who holds locks. */
export function holders(tab, options) {
  const checked = readListOptions(tab, "locks", options, "timeout signal details");
  const { timeout, signal, details = false, ...mode } = checked;
  const present = (holder) => presentHolder(holder, details);
  const begin = (core, ...how) => core.locks(false, ...how);
  if (!tab.plan.queues) return listing(tab, { timeout, signal, ...mode }, begin, present);
  let rows;
  return new Iteration(async (...signals) => {
    rows ??= queuedHolders(await listQueue(tab, timeout, ...signals)).map(present);
    return rows.shift();
  }, signal);
}

/** Who holds locks, and who waits for them. */
export async function query(tab, options) {
  const { timeout, signal, ...mode } = readListOptions(tab, "query", options, "timeout signal");
  if (!tab.plan.queues) return retryOverloaded(tab, { timeout, signal }, (left) => queryCluster(tab, left, signal, mode));
  const { held, pending } = await listQueue(tab, timeout, signal);
  const describe = ({ name, mode, limit, session }) => ({
    name,
    mode: limit > 1 ? "shared" : mode,
    clientId: session ? clientOf(session) : tab.id,
  });
  return { held: held.map((row) => ({ ...describe(row), fencingToken: row.token })), pending: pending.map(describe) };
}

async function queryCluster(tab, timeout, signal, options) {
  const own = [...tab.lockRequests].flatMap(({ lock }) => lock ?? []);
  const list = async (shared) => {
    const all = [];
    const listed = listing(tab, { timeout, signal, ...options }, (core, ...how) => core.locks(shared, ...how));
    for await (const holder of listed) all.push(holder);
    return all;
  };
  const id = tab.id ?? clientOf((await openSession(tab, true, { timeout, signal })).session.id);
  const [holders, sharers, shown] = await Promise.all([list(false), list(true), tab.plan.tabs ? held(waitingIn(tab.plan.name)) : []]);
  const others = shown.map(({ rest }) => JSON.parse(rest)).sort(([one], [other]) => one - other);
  const pending = [...others.map(([, request]) => request).filter(({ clientId }) => clientId !== id), ...own.map((of) => ({ ...of, clientId: id }))];
  const describe = (mode) => ({ key, owner, generation }) => ({ name: key, mode, clientId: clientOf(owner), fencingToken: generation });
  // A caller that wants a lock alone is listed while it waits for those that share it to leave.
  const alone = holders.filter(({ key }) => !sharers.some((sharer) => sharer.key === key));
  return { held: [...alone.map(describe("exclusive")), ...sharers.map(describe("shared"))], pending };
}
