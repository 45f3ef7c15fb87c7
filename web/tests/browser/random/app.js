// What the pages of the random test share: their state, their reports to the test, and the calls that it has them make.

import { PaxosError } from "paxoskv";

export const rejoin = new URLSearchParams(location.search).has("rejoin");

/** What the page shows. `failure` is an error after which it has given up. */
export const state = { id: crypto.randomUUID().slice(0, 8), isJoined: false };

const report = (type, details) => globalThis.report(JSON.stringify({ type, ...details }));
const describe = (error) => ({
  isPaxosError: error instanceof PaxosError,
  code: error?.code,
  dataCleared: error?.dataCleared,
  leaderLost: error?.leaderLost,
  message: error instanceof PaxosError ? error.message : String(error?.stack ?? error),
});

const sleep = (time) => new Promise((resolve) => setTimeout(resolve, time));
export const aborted = (signal) =>
  new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener("abort", resolve)));

export function fail(where, error) {
  state.failure ??= { where, ...describe(error) };
}

let joined = Promise.withResolvers();

/** Sets the cluster that calls use. While there is none, they wait. */
export function setCluster(cluster) {
  if (state.isJoined) joined = Promise.withResolvers();
  state.isJoined = Boolean(cluster);
  if (cluster) joined.resolve(cluster);
  report(cluster ? "joined" : "left");
}

/** The locks and leaderships under which the page acts, by an ID for each grant. */
const holds = new Map();
let grants = 0;

/** Counts the page as a holder until the signal is aborted, or the returned function is called. */
export function hold(name, { signal, fencingToken }, release) {
  if (signal.aborted) return () => {};
  const id = `${state.id}/${(grants += 1)}`;
  const end = () => holds.delete(id) && report("end", { id });
  holds.set(id, { name, release });
  report("hold", { id, name, fencingToken });
  signal.addEventListener("abort", end);
  return end;
}

export function serve(cluster) {
  const handle = async ({ id, retry, time, obeysSignal }, { signal }) => {
    report("run", { id, retry });
    await (obeysSignal ? Promise.race([sleep(time), aborted(signal)]) : sleep(time));
    if (obeysSignal) signal.throwIfAborted();
    return id;
  };
  return cluster.election("server").serve(handle, { onLead: (leading) => void hold("server", leading) });
}

/** Chromium keeps a value of this size in a file of its own, unless it compresses well. */
const largeValue = () => [0, 1].map(() => crypto.getRandomValues(new Uint8Array(35_000)));

const CALLS = {
  get: (cluster) => Promise.all([cluster.get("marker"), cluster.get("large")]),
  setLarge: (cluster) => cluster.set("large", largeValue()),
  set: (cluster, { id }) => cluster.set("marker", id),
  update: (cluster) => cluster.update("count", (count = 0) => count + 1),
  broadcast: (cluster, { id }) => cluster.broadcast(id),
  lock: (cluster, { time }) =>
    cluster.lock("job", async (held) => {
      const end = hold("job", held);
      await sleep(time).finally(end);
    }),
  async call(cluster, request) {
    const { value } = await cluster.election("server").call(request, { retry: request.retry });
    if (value !== request.id) throw new Error(`${request.id} got the answer ${JSON.stringify(value)}`);
  },
  release: () => [...holds.values()].find(({ name }) => name === "player")?.release(),
  async fill(cluster, { id }) {
    for (let count = 0; count < 8; count += 1) await cluster.put(`${id}/${count}`, largeValue());
  },
};

const pending = new Set();

/** Resolves to whether the call has succeeded. It has no timeout, so that one that hangs stays pending. */
async function make(call) {
  pending.add(call);
  try {
    await CALLS[call.kind](await joined.promise, call);
    return true;
  } catch (error) {
    report("rejected", { call, error: describe(error) });
    return false;
  } finally {
    pending.delete(call);
  }
}

let isFrozen = false;
document.addEventListener("freeze", () => (isFrozen = true), { capture: true });
document.addEventListener("resume", () => (isFrozen = false), { capture: true });
addEventListener("pageshow", ({ persisted }) => report("shown", { persisted }));

/** Resolves to how far a write to a database gets within a second. */
const tryDatabase = (indexedDB, name) =>
  new Promise((resolve) => {
    let progress = "does not open";
    sleep(1_000).then(() => resolve(progress));
    const request = indexedDB.open(name);
    request.onupgradeneeded = () => (request.transaction.abort(), resolve("does not exist"));
    request.onsuccess = ({ target: { result } }) => {
      progress = "blocks transactions";
      result.transaction([...result.objectStoreNames], "readwrite").oncomplete = () => resolve("works");
      result.close();
    };
  });

/** Describes the site's Web Locks and databases as a new page sees them, for the report of a failure. */
async function blockers() {
  const { navigator, indexedDB } = document.head.appendChild(document.createElement("iframe")).contentWindow;
  const locks = Object.entries(await navigator.locks.query()).flatMap(([kind, all]) =>
    all.map(({ clientId, mode, name }) => `${clientId.slice(0, 4)} ${kind} ${mode} ${name}`),
  );
  const names = ["site", "reserve", "nodes", "queue", 1, 2, 3].map((name) => `paxoskv/app/${name}`);
  const databases = await Promise.all(names.map(async (name) => `${name} ${await tryDatabase(indexedDB, name)}`));
  return [...locks.sort(), ...databases].join("\n");
}

/** Describes the queue of locks as this page sees it. Hangs if the page has not joined or its timers have stopped. */
const queue = async () => (await joined.promise).query({ timeout: 2_000 }).then(JSON.stringify, String);

globalThis.app = {
  make,
  blockers,
  queue,
  start: (calls) => calls.forEach(make),
  state: () => ({ ...state, pending: [...pending], holds: [...holds.values()].map(({ name }) => name) }),

  /** Whether the page still acts under a grant, once the tasks that are due have run, such as React's rendering. */
  async stillHolds(id) {
    for (let turn = 0; turn < 2 && !isFrozen; turn += 1) await sleep(0);
    return holds.has(id);
  },

  /** Chromium caches the free space, until a write exceeds that. This one is too large to succeed. */
  refreshQuota: (size) =>
    new Promise((resolve) => {
      // A logout can cut the page itself off from IndexedDB.
      const frame = document.head.appendChild(document.createElement("iframe"));
      const done = () => resolve(frame.remove());
      const request = frame.contentWindow.indexedDB.open("ballast");
      request.onerror = done;
      request.onupgradeneeded = () => request.result.createObjectStore("ballast");
      request.onsuccess = () => {
        const transaction = request.result.transaction("ballast", "readwrite");
        transaction.objectStore("ballast").put(new Uint8Array(size), 0);
        transaction.oncomplete = transaction.onabort = done;
        request.result.close();
      };
    }),
};
