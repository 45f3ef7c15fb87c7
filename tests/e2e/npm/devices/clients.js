// Concurrent clients, whose calls and results the web server records. A call is recorded before it starts, so the
// history is complete even if this browser is killed.

const CLIENTS = 2;
const timeout = 5000;

/** The keys in use. One is retired after every `TURNOVER` operations, which bounds the checker's search. */
const KEYS = 3;
const TURNOVER = 200;
let firstKey = 0;

const pick = (count) => Math.floor(Math.random() * count);
const record = async (event) => (await fetch("/history", { method: "POST", body: JSON.stringify(event) })).json();

const OPERATIONS = {
  get: (cluster, { key }) => cluster.get(key, { timeout }),
  put: (cluster, { key, value }) => cluster.put(key, value, { mutable: true, timeout }),
  swap: (cluster, { key, expected, value }) => cluster.swap(key, expected, value, { timeout }),
  erase: async (cluster, { key, expected }) => ({ erased: await cluster.erase(key, { ifVersion: expected, timeout }) }),
};

let [successes, isRunning, clients] = [0, true, Promise.resolve()];

async function client(cluster) {
  while (isRunning) {
    const key = `key ${firstKey + pick(KEYS)}`;
    const found = await perform(cluster, { op: "get", key });
    if (!found) continue;
    const expected = { generation: found.generation, revision: found.revision };
    const change = pick(5) === 0 ? "erase" : "swap";
    await perform(cluster, { op: found.value ? change : "put", key, expected, value: crypto.randomUUID() });
  }
}

/** Resolves to the result, or to nothing if the effect is unknown. */
async function perform(cluster, call) {
  const id = await record(call);
  firstKey = Math.floor(id / TURNOVER);
  try {
    const ok = (await OPERATIONS[call.op](cluster, call)) ?? { won: false };
    await record({ id, ok });
    successes++;
    return ok;
  } catch (error) {
    // A write that races with an erase gets `LeaseEnded`.
    if (!["LeaseEnded", "NoQuorum", "Timeout"].includes(error.code)) throw error;
  }
}

export function start(cluster) {
  clients = Promise.all(Array.from({ length: CLIENTS }, () => client(cluster)));
}

/** Waits for further successful operations. Rejects if a client has failed. */
export function progress(count) {
  const wanted = successes + count;
  return Promise.race([clients, window.eventually(() => successes >= wanted)]);
}

/** Stops the clients and reads every key, so that a lost write shows. */
export async function stop(cluster) {
  isRunning = false;
  await clients;
  for (let key = firstKey + KEYS; key >= 0; key--) {
    await window.eventually(() => perform(cluster, { op: "get", key: `key ${key}` }));
  }
}
