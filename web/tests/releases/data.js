// Writes and checks the data of the fixtures in `tests/compat/fixtures`. It has no imports, so a test can hand it to
// a page.

/** JSON for the values that the fixtures hold. Other values than JSON's become `{ $: type, content }`. */
export function toJson(value) {
  const tagged = ($, content) => ({ $, content });
  if (value === undefined) return tagged("undefined", null);
  if (typeof value === "bigint") return tagged("bigint", String(value));
  if (value === null || typeof value !== "object") return value;
  if (value instanceof Uint8Array) return tagged("bytes", btoa(String.fromCharCode(...value)));
  if (value instanceof Date) return tagged("date", value.getTime());
  if (value instanceof Map) return tagged("map", toJson([...value]));
  if (value instanceof Set) return tagged("set", toJson([...value]));
  if (Array.isArray(value)) return value.map(toJson);
  if (Object.getPrototypeOf(value) !== Object.prototype) throw new Error(`a fixture cannot hold ${value}`);
  return mapValues(value, toJson);
}

const READERS = {
  undefined: () => undefined,
  bigint: BigInt,
  bytes: (text) => Uint8Array.from(atob(text), (char) => char.charCodeAt(0)),
  date: (time) => new Date(time),
  map: (entries) => new Map(fromJson(entries)),
  set: (items) => new Set(fromJson(items)),
};

export function fromJson(json) {
  if (json === null || typeof json !== "object") return json;
  if (Array.isArray(json)) return json.map(fromJson);
  return json.$ ? READERS[json.$](json.content) : mapValues(json, fromJson);
}

const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value)]));

const VALUES = [
  ["text", "grüße"],
  ["object", { name: "anna", since: new Date(1_700_000_000_000), tags: new Set(["a", "b"]) }],
  ["numbers", [0, -1, 1.5, 2 ** 53 - 1, 2n ** 70n]],
  ["map", new Map([[1, null]])],
  ["bytes", Uint8Array.from({ length: 1500 }, (_, at) => at % 251)],
  [7, undefined],
  [["compound", 1], true],
];

/** In milliseconds. Time counts only while the cluster runs, so a fixture does not expire. */
const TTL = 3_600_000;

const detached = (held) => ({ token: held.fencingToken, session: held.detach() });

/** Fills a cluster, and resolves to what `check` expects of it. "paxoskv/lite" has no buckets or TTLs. */
export async function fill(cluster, { isLite = false } = {}) {
  const keys = VALUES.map(([key]) => ({ key }));
  for (const [key, value] of VALUES) await cluster.put(key, value);
  for (const key of ["erased", "put again"]) {
    await cluster.put(key, "first", { erasable: true });
    await cluster.erase(key);
    keys.push({ key });
  }
  await cluster.put("put again", "second", { erasable: true });
  if (!isLite) {
    for (const bucket of ["kept", "dropped"]) {
      await cluster.createBucket(bucket, { droppable: true });
      await cluster.put("text", `in ${bucket}`, { bucket });
      keys.push({ key: "text", bucket });
    }
    await cluster.dropBucket("dropped");
  }
  const ttl = cluster.swap && (await fillMutable(cluster, keys, isLite));
  const sliding = isLite ? undefined : await fillSliding(cluster, keys);
  const counted = isLite ? undefined : await fillCounted(cluster);
  let lock;
  for (let n = 0; n < 5; n++) lock = await cluster.lock("job", (held) => held.fencingToken);
  const election = cluster.election("chair");
  const { fencingToken: office } = await election.campaign("anna");
  await election.resign();
  for (const entry of keys) entry.found = await cluster.get(entry.key, { bucket: entry.bucket });
  return toJson({ keys, lock, office, ttl, sliding, counted });
}

/** Adds mutable keys to `keys`. Resolves to a TTL lock that is still held, where the entry has such locks. */
async function fillMutable(cluster, keys, isLite) {
  for (const key of ["mutable", "mutable, erased", "mutable again"]) {
    for (let n = 0; n < 3; n++) await cluster.set(key, n);
    if (key !== "mutable") await cluster.erase(key, { ifVersion: await cluster.get(key) });
    keys.push({ key });
  }
  await cluster.set("mutable again", "second");
  if (isLite) return undefined;
  return cluster.lock("held", { ttl: TTL }, detached);
}

/** Resolves to the differences from what `fillMutable` left. */
async function checkMutable(cluster, { found }, ttl) {
  const differences = [];
  const { won, revision } = await cluster.swap("mutable", found, "next");
  if (!won || revision !== found.revision + 1) differences.push("the stored version cannot be swapped");
  if (!ttl) return differences;
  await cluster.renewSession(ttl.session);
  if (await cluster.lock("held", { ifAvailable: true }, Boolean)) differences.push("the TTL lock has two holders");
  await cluster.endSession(ttl.session);
  const token = await cluster.lock("held", (held) => held.fencingToken);
  if (!(token > ttl.token)) differences.push(`the token of the TTL lock is ${token}, and was ${ttl.token}`);
  return differences;
}

/** Adds a key with a sliding expiry, and one that is attached to it, to `keys`. */
async function fillSliding(cluster, keys) {
  for (let n = 0; n < 3; n++) await cluster.set("sliding", n, { ttl: TTL });
  await cluster.put("attached", true, { boundTo: "sliding" });
  keys.push({ key: "sliding" }, { key: "attached" });
  return { ttl: TTL, session: await cluster.owner("sliding") };
}

/** Resolves to the differences from what `fillSliding` left. */
async function checkSliding(cluster, { ttl, session }) {
  const differences = [];
  const found = await cluster.get("sliding");
  // This fails if the key has another TTL, or none.
  const { generation, revision } = await cluster.set("sliding", "next", { ttl });
  if (generation !== found?.generation || revision !== found.revision + 1) differences.push("a renewal made a new key");
  await cluster.endSession(session);
  for (const key of ["sliding", "attached"]) {
    if (await cluster.get(key)) differences.push(`"${key}" has outlived its session`);
  }
  return differences;
}

const POOL = { limit: 2, ttl: TTL };

/** Resolves to the holders of a counting lock that is full, and the last token of a lock that was shared. */
async function fillCounted(cluster) {
  const holders = [await cluster.lock("pool", POOL, detached), await cluster.lock("pool", POOL, detached)];
  return { holders, shared: await cluster.lock("once shared", { mode: "shared" }, (held) => held.fencingToken) };
}

/** Resolves to the differences from what `fillCounted` left. */
async function checkCounted(cluster, { holders, shared }) {
  const differences = [];
  for (const { session } of holders) {
    if (await cluster.lock("pool", { limit: POOL.limit, ifAvailable: true }, Boolean)) {
      differences.push("the counting lock has too many holders");
    }
    await cluster.renewSession(session);
    await cluster.endSession(session);
    const { token } = await cluster.lock("pool", POOL, detached);
    if (!holders.every((holder) => token > holder.token)) differences.push(`the counting lock's token is ${token}`);
  }
  const token = await cluster.lock("once shared", (held) => held.fencingToken);
  if (!(token > shared)) differences.push(`the token of the shared lock is ${token}, and was ${shared}`);
  return differences;
}

/** Resolves to the differences between a cluster and what `fill` returned. */
export async function check(cluster, expected) {
  const { keys, lock, office, ttl, sliding, counted } = fromJson(expected);
  const differences = [];
  const show = (value) => JSON.stringify(toJson(value), (_, part) => sorted(part));
  for (const { key, bucket, found } of keys) {
    const now = await cluster.get(key, { bucket });
    if (show(now) !== show(found)) differences.push(`${show(key)} is ${show(now)}, and was ${show(found)}`);
  }
  const mutable = keys.find(({ key }) => key === "mutable");
  if (mutable) differences.push(...(await checkMutable(cluster, mutable, ttl)));
  if (sliding) differences.push(...(await checkSliding(cluster, sliding)));
  if (counted) differences.push(...(await checkCounted(cluster, counted)));
  if ((await cluster.put("text", "another")).won) differences.push("a key was written twice");
  const election = cluster.election("chair");
  const tokens = [
    ["the erased key", (await cluster.put("erased", "second")).generation, 0],
    ["the lock", await cluster.lock("job", (held) => held.fencingToken), lock],
    ["the election", (await election.campaign("bert")).fencingToken, office],
  ];
  await election.resign();
  for (const [what, now, before] of tokens) {
    if (!(now > before)) differences.push(`the token of ${what} is ${now}, and was ${before}`);
  }
  return differences;
}

const sorted = (part) => (part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort()) : part);

const result = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

/** The schema and the contents of this origin's databases whose names have a prefix. */
export async function dump(prefix) {
  // The reserve is only padding that claims disk space.
  const isWanted = (name) => name.startsWith(prefix) && !name.endsWith("/reserve");
  const names = (await indexedDB.databases()).map(({ name }) => name).filter(isWanted);
  const dumpStore = async (store) => {
    const indexes = [...store.indexNames]
      .map((name) => store.index(name))
      .map(({ name, keyPath, unique, multiEntry }) => ({ name, keyPath, unique, multiEntry }));
    const [keys, values] = await Promise.all([store.getAllKeys(), store.getAll()].map(result));
    const { name, keyPath, autoIncrement } = store;
    return { name, keyPath, autoIncrement, indexes, records: keys.map((key, at) => toJson([key, values[at]])) };
  };
  const dumpDatabase = async (name) => {
    const database = await result(indexedDB.open(name));
    const all = [...database.objectStoreNames];
    // The bookmark of a recovered room has no object stores.
    const transaction = all.length > 0 ? database.transaction(all) : undefined;
    const stores = await Promise.all(all.map((store) => dumpStore(transaction.objectStore(store))));
    database.close();
    return { name, version: database.version, stores };
  };
  return Promise.all(names.sort().map(dumpDatabase));
}

/** Creates the databases of a dump. */
export async function restore(databases) {
  for (const { name, version, stores } of databases) {
    const request = indexedDB.open(name, version);
    request.onupgradeneeded = () => {
      for (const { name, keyPath, autoIncrement, indexes, records } of stores) {
        const store = request.result.createObjectStore(name, { keyPath, autoIncrement });
        for (const index of indexes) store.createIndex(index.name, index.keyPath, index);
        for (const [key, value] of fromJson(records)) store.put(value, keyPath === null ? key : undefined);
      }
    };
    (await result(request)).close();
  }
}
