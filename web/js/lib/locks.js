// Locks, as the Web Locks API has them.

import { clock } from "./clock.js";
import { encode } from "./encode.js";
import { invalid } from "./errors.js";
import { hold } from "./held.js";
import { read, text } from "./options.js";
import { openSession } from "./session.js";
import { held, post } from "./web_locks.js";

/** A request that has waited for so many milliseconds is shown to other tabs. Most are over before, and cost nothing more. */
const SHOWN = 50;

/** The beginning of the names of Web Locks that stand for requests that wait. */
const waitingIn = (cluster) => `paxoskv/${cluster}/waiting/`;

/** The node of a session. */
const clientOf = (session) => session.split(".")[0];

/** Calls a function while this tab holds a lock. */
export async function lock(tab, given, options, task) {
  const name = text(given, "name");
  if (typeof options === "function") [options, task] = [undefined, options];
  if (typeof task !== "function") throw invalid("lock: expected a function to call while it is held");
  const { mode = "exclusive", ifAvailable, steal, by = true, ...timed } = read("lock", options, "mode ifAvailable steal by timeout signal");
  if (ifAvailable && steal) throw invalid("lock: ifAvailable and steal exclude one another");
  const { Otherwise } = tab.plan.wasm;
  const otherwise = ifAvailable ? Otherwise.GiveUp : steal ? Otherwise.Steal : Otherwise.Wait;
  const begin = (core, timeout) => core.lock(name, encode(by), mode === "shared", otherwise, timeout);
  const request = { name, mode, clientId: tab.id };
  const owner = await hold(tab, begin, timed, request, (over) => tab.plan.tabs && show(tab, request, over));
  if (!owner) return task(null);
  try {
    const result = await task(Object.assign(owner.held, { name, mode }));
    owner.check();
    return result;
  } finally {
    await owner.release();
  }
}

/** Lets other tabs see that a request waits, until that is `over`. */
function show(tab, request, over) {
  const name = waitingIn(tab.plan.name) + JSON.stringify([Date.now(), request]);
  const alarm = () => post(name, over);
  clock.set(alarm, performance.now() + SHOWN);
  over.addEventListener("abort", () => clock.clear(alarm));
}

/** Who holds locks, and who waits for them. */
export async function query(tab, options) {
  const { timeout, signal } = read("query", options, "timeout signal");
  const own = [...tab.lockRequests].flatMap(({ lock }) => lock ?? []);
  const list = async (shared) => {
    const all = [];
    for await (const holder of tab.iterate((core) => core.locks(shared, timeout), signal)) all.push(holder);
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
