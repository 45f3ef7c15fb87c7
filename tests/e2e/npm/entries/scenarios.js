// Programs that must behave alike with `paxoskv` and `paxoskv/lite`. Each `join` acts as a tab.
// A scenario gets `join(options)`, and throws if something is wrong.

const pause = () => new Promise((done) => setTimeout(done, 20));
const never = () => new Promise(() => {});
const failure = (promise) => promise.then(() => "no error", (error) => error);
const next = async (items) => (await items.next()).value;

async function until(isSo) {
  while (!(await isSo())) await pause();
}

function same(actual, expected) {
  const [one, other] = [actual, expected].map((value) => JSON.stringify(value));
  if (one !== other) throw new Error(`expected ${other}, got ${one}`);
}

const hide = () => dispatchEvent(new PageTransitionEvent("pagehide", { persisted: true }));
const show = () => dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }));

async function clear() {
  const deleted = (name) => new Promise((done) => (indexedDB.deleteDatabase(name).onsuccess = done));
  await Promise.all((await indexedDB.databases()).map(({ name }) => deleted(name)));
}

export async function ordinaryStyles(join) {
  const [cluster, other] = [await join(), await join()];
  const { put, get, set, update, watch, lock, election, presence, leave } = cluster;
  await put("once", 1);
  await set("count", 1);
  await update("count", (count) => count + 1);
  same([(await get("once")).value, (await next(watch("count"))).value], [1, 2]);
  same(await lock("job", async ({ release, signal }) => (await release(), signal.aborted)), false);
  const { campaign, leader, resign } = { ...election("chair") };
  const { messages } = await campaign("anna");
  const asked = other.election("chair").call(20);
  const { data, answer } = await next(messages());
  await Promise.resolve(data + 1).then(answer);
  same([(await asked).value, (await leader()).value], [21, "anna"]);
  await resign();
  const { list } = presence;
  same([await list(), `${await cluster.session}`], [[], (await cluster.session).id]);
  const target = new EventTarget();
  target.addEventListener("logout", leave);
  target.dispatchEvent(new Event("logout"));
  same((await cluster.closed).code, "Closed");
}

export async function handlersAnswerOrFail(join) {
  const [leader, caller] = [(await join()).election("e"), (await join()).election("e")];
  let [running, most] = [0, 0];
  const stop = leader.serve(async (request, { fencingToken }) => {
    if (request === "throw") throw Object.assign(new RangeError("too far"), { code: "Timeout" });
    if (request === "function") return () => {};
    most = Math.max(most, ++running);
    await pause();
    running -= 1;
    return fencingToken;
  });
  for (const { value, generation } of await Promise.all([caller, caller, leader].map((one) => one.call("token")))) {
    same(value, generation);
  }
  same(most, 1);
  const { name, message, code, leaderLost } = await failure(caller.call("throw", { retry: true }));
  same([name, message, code, leaderLost], ["RangeError", "too far", "Timeout", undefined]);
  same((await failure(caller.call("function"))).code, "InvalidArgument");
  same((await failure((async () => leader.serve(never))())).code, "InvalidArgument");
  stop();
  await until(async () => !(await caller.leader()));

  // The application's own campaign is served, whichever comes first.
  leader.serve((request) => request);
  const held = await leader.campaign("mine");
  same((await failure(leader.campaign("again", { timeout: 50 }))).code, "Timeout");
  same(await caller.call("echo"), { value: "echo", generation: held.fencingToken });
}

async function loseTheLeader(join, options) {
  const caller = (await join()).election("e");
  for (const way of ["leave", "stop", "resign"]) {
    const [first, second] = [await join(), (await join()).election("e")];
    const [election, received] = [first.election("e"), []];
    let leading;
    const hang = (request) => (received.push(request), never());
    const stop = election.serve(hang, { ...options, concurrent: true, onLead: (given) => (leading = given) });
    await until(() => leading);
    const stopSecond = second.serve(() => "second", options);
    const late = await failure(caller.call("late", { timeout: 300 }));
    same([late.code, late.leaderLost], ["Timeout", undefined]);
    const [plain, retried] = [failure(caller.call("plain")), caller.call("retried", { retry: true })];
    await until(() => received.includes("plain") && received.includes("retried"));
    await { leave: first.leave, stop, resign: () => election.resign().then(stop) }[way]();
    const { code, leaderLost } = await plain;
    same([way, code, leaderLost, leading.signal.aborted], [way, "Timeout", true, true]);
    same((await retried).value, "second");
    stopSecond();
    await first.leave();
  }
}

export const callersNoticeALostLeader = (join) => loseTheLeader(join, {});

export async function leadersWithATtlServe(join, { isLite }) {
  if (!isLite) return loseTheLeader(join, { ttl: 5_000 });
  const election = (await join()).election("e");
  same((await failure((async () => election.serve(never, { ttl: 5_000 }))())).code, "InvalidArgument");
}

export async function failingListenersRefuse(join, { subscribe, uncaught }) {
  const [election, caller] = [(await join()).election("e"), (await join()).election("e")];
  const held = await election.campaign(null);
  subscribe(held, async () => JSON.parse("{"));
  same((await failure(caller.call(1))).code, "Refused");
  subscribe(held, ({ answer }) => pause().then(() => answer("the other listener")));
  same([(await caller.call(2)).value, uncaught.splice(0).length], ["the other listener", 2]);
}

export async function aFailedStartResigns(join, { uncaught }) {
  const [first, second] = [(await join()).election("e"), (await join()).election("e")];
  await first.campaign(null);
  second.serve(() => "second");
  const stop = first.serve(never, { onLead: () => JSON.parse("{") });
  await until(() => uncaught.length > 0);
  same((await second.call(0, { retry: true })).value, "second");
  stop();
  uncaught.length = 0;
}

export async function presenceAndBroadcast(join) {
  const [anna, bert, quiet] = [await join(), await join(), await join()];
  const lists = quiet.presence.watch();
  const names = async (count) => {
    for (;;) {
      const members = await next(lists);
      if (members.length === count) return members.map(({ value }) => value.name).sort();
    }
  };
  same(await names(0), []);
  await anna.presence.set({ name: "anna", since: new Date(5), seen: new Map([[1n, Uint8Array.of(2)]]) });
  await bert.presence.set({ name: "bert" });
  same(await names(2), ["anna", "bert"]);
  const { id, value } = (await anna.presence.list()).find(({ isSelf }) => isSelf);
  same([id, value.since.getTime(), value.seen.get(1n)[0]], [(await anna.session).id, 5, 2]);
  same((await failure(anna.presence.set(() => {}))).code, "InvalidArgument");
  same((await failure(anna.presence.set("x".repeat(70_000)))).code, "TooLarge");

  same(await anna.broadcast("news"), 1);
  const { from, data } = await next(bert.messages());
  same([from, data], [id, "news"]);
  const received = next(quiet.messages());
  await until(async () => (await anna.broadcast("more")) === 2);
  same((await received).data, "more");
  await bert.leave();
  same(await names(1), ["anna"]);
  await anna.presence.set(undefined);
  same(await names(0), []);
  const last = lists.next();
  await quiet.leave();
  same((await last).done, true);
}

export async function aHandleOutlivesBack(join, { isLite }) {
  let clearings = 0;
  const cluster = await join({ rejoin: true, onCleared: () => (clearings += 1) });
  await cluster.set("k", 1);
  await cluster.set("p/gone", 1);
  await cluster.presence.set("here");
  const [states, keys] = [cluster.watch("k"), isLite ? undefined : cluster.watchPrefix("p/")];
  same([(await next(states)).value, keys && (await next(keys)).key], [1, keys && "p/gone"]);
  const election = cluster.election("e");
  election.serve(() => "served");
  const held = await cluster.election("other").campaign(null);
  const queued = cluster.election("other").campaign(null);
  const [state, key] = [next(states), keys && next(keys)];
  hide();
  const other = await join();
  await other.erase("p/gone");
  await other.leave();
  const [read, late] = [cluster.get("k"), await failure(cluster.put("late", 1, { timeout: 50 }))];
  show();
  same([held.signal.aborted, (await read).value, late.code], [true, 1, "Timeout"]);
  same((await queued).fencingToken > held.fencingToken, true);
  await cluster.set("k", 2);
  same([(await state).value, (await election.call(0)).value], [2, "served"]);
  if (keys) same(await key, { key: "p/gone", vacant: true, generation: 1 });
  await until(async () => (await cluster.presence.list())[0]?.value === "here");
  same(clearings, 0);

  hide();
  const last = states.next();
  await cluster.leave();
  same([(await last).done, (await cluster.closed).code], [true, "Closed"]);
  same((await failure(cluster.get("k"))).code, "Closed");
  show();
}

export async function aHandleOutlivesClearedData(join) {
  let clearings = 0;
  const options = { rejoin: true, onCleared: () => (clearings += 1) };
  const [cluster, other] = [await join(options), await join(options)];
  await cluster.set("k", "before");
  const states = other.watch("k");
  await next(states);
  cluster.election("e").serve(() => "served");
  let isLocked = false;
  const hold = ({ signal }) => new Promise((lost) => ((isLocked = true), (signal.onabort = lost)));
  const locked = failure(cluster.lock("job", hold));
  await until(() => isLocked);
  await clear();
  same([(await locked).code, (await next(states)).vacant], ["LeaseEnded", true]);
  await until(() => clearings === 2);
  await cluster.set("k", "after");
  same([(await next(states)).value, (await other.election("e").call(0)).value], ["after", "served"]);

  // The data can also vanish while the page is away.
  hide();
  await clear();
  show();
  same([await cluster.get("k"), await other.get("k")], [undefined, undefined]);
  await until(() => clearings === 4);
  same((await failure(join({ onCleared() {} }))).code, "InvalidArgument");
}

export async function aPendingWriteEndsWithTheData(join) {
  let clearings = 0;
  const cluster = await join({ rejoin: true, onCleared: () => (clearings += 1) });
  const before = (await cluster.session).id;
  let resume;
  const updated = failure(cluster.update("k", () => new Promise((done) => (resume = done))));
  await until(() => resume);
  await clear();
  await until(() => clearings === 1);
  same((await cluster.session).id === before, false);
  resume("of the last user");
  same([(await updated).code, await cluster.get("k")], ["Storage", undefined]);
}

export async function presenceAndMessagesOutliveBack(join) {
  const [cluster, received] = [await join({ rejoin: true }), []];
  const reading = (async () => {
    for await (const { data } of cluster.messages()) received.push(data);
  })();
  await cluster.presence.set("here");
  const [{ id, memberId }] = await cluster.presence.list();
  hide();
  const other = await join();
  await until(async () => (await other.presence.list()).length === 0);
  show();
  await until(async () => (await other.broadcast("welcome")) === 1);
  const [back] = await other.presence.list();
  same([back.value, back.memberId, back.id === id], ["here", memberId, false]);
  await until(() => received.includes("welcome"));
  await cluster.leave();
  await reading;
}

export async function defaultTimeoutEndsCallsButNotWaits(join) {
  same((await failure(join({ defaultTimeout: 0 }))).code, "InvalidArgument");
  const [other, cluster] = [await join(), await join({ defaultTimeout: 20 })];
  const leading = await other.election("chair").campaign(1);
  const waits = [cluster.election("chair").campaign(2), cluster.get("k", { wait: true })];
  for (const call of [() => cluster.update("n", never), () => cluster.election("vacant").call(1)]) {
    same(["Timeout", "NoQuorum"].includes((await failure(call())).code), true);
  }
  same((await cluster.update("n", () => pause().then(pause).then(() => 1), { timeout: Infinity })).value, 1);
  await Promise.all([leading.release(), other.put("k", 1), ...waits]);
}

export async function drainLetsHoldersFinish(join) {
  for (const rejoin of [false, true]) {
    const [cluster, other] = [await join({ rejoin }), await join()];
    let held, finish;
    const job = cluster.lock("job", (given) => new Promise((done) => ([held, finish] = [given, done])));
    const leading = await cluster.election("chair").campaign(1);
    await until(() => held);
    same((await failure(cluster.leave({ drain: "soon" }))).code, "InvalidArgument");
    const waiter = failure(cluster.lock("job", never));
    const left = cluster.leave({ drain: Infinity });
    same([held.signal.reason.code, leading.signal.reason.code, (await waiter).code], ["Closed", "Closed", "Closed"]);
    same((await failure(cluster.lock("free", never))).code, "Closed");
    same(await other.lock("job", { ifAvailable: true }, Boolean), false);
    finish("done");
    same([await job, await other.lock("job", Boolean)], ["done", true]);
    await cluster.set("last", rejoin);
    same((await other.election("chair").leader()).value, 1);
    await Promise.all([leading.release(), left]);
    same((await failure(cluster.get("last"))).code, "Closed");
  }
}

export async function longWorkBelongsBesideTheCalls(join) {
  const [cluster, other, name, { warn }] = [await join(), await join(), crypto.randomUUID(), console];
  let prepared, finish;
  const warned = new Promise((done) => (console.warn = (text) => text.includes("onLead") && done(text)));
  cluster.election(name).serve(() => "pong", {
    onLead: () => new Promise((done) => (prepared = done)),
    work: () => new Promise((done) => (finish = done)),
  });
  same([(await warned).includes(name), finish], [true, undefined]);
  console.warn = warn;
  prepared();
  same((await other.election(name).call("ping")).value, "pong");
  const left = cluster.leave({ drain: Infinity }).then(() => "left");
  same(await Promise.race([left, pause().then(() => other.election(name).leader()).then(Boolean)]), true);
  finish();
  await left;
}

export async function leavingNamesTheLocksThatItTakes(join) {
  const [warnings, { warn }] = [[], console];
  console.warn = (text) => warnings.push(text);
  for (const options of [undefined, { drain: 20 }]) {
    // The entries share the record of what they have warned about.
    const [cluster, name] = [await join(), crypto.randomUUID()];
    await new Promise((taken) => cluster.lock(name, () => new Promise(taken)));
    await cluster.leave(options);
    same(warnings.splice(0).filter((text) => text.includes(`"${name}"`) && text.includes("drain")).length, 1);
  }
  console.warn = warn;
}

/** Runs one scenario in a cluster of its own, and resolves to the errors that nobody has caught. */
export async function run(scenario, entry) {
  const load = (file) => import(`${location.origin}/pkg/${file}`);
  const [{ join }, { subscribe }] = [await load(entry), await load("messages.js")];
  const [members, uncaught, name] = [[], [], `${scenario.name}-${entry}`];
  window.onerror = (message) => void uncaught.push(message);
  window.onunhandledrejection = ({ reason }) => void uncaught.push(String(reason));
  const joinOwn = (options) => join(name, options).then((member) => (members.push(member), member));
  await scenario(joinOwn, { isLite: entry === "lite.js", subscribe, uncaught });
  await Promise.all(members.map((member) => member.leave()));
  return uncaught;
}
