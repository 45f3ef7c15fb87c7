// The module "paxoskv/lite": the tabs of one browser agree without WebAssembly. They share one disk, on which the browser orders
// their transactions. So IndexedDB decides, and Web Locks say who holds what, and which tabs are alive.

import { warnIfAmbiguous } from "./lib/ambiguous_keys.js";
import { updateFrom } from "./lib/update.js";
import { Hold } from "./lite_lock.js";
import { checkRevisable, isAt, refuseOlderTabs, revisionsLock, shown, versionOf } from "./lite_mutable.js";
import { PaxosError, Tab, aborted, copied, iterate, sleep, unless } from "./lite_tab.js";

export { PaxosError };

const STORE = "keys";

export async function join(name, options) {
  const { transport = "tabs", signal } = known(options, "transport", "signal");
  const scope = `paxoskv-lite/${text(name, "name")}`;
  if (String(transport) !== "tabs") throw foreign("transport");
  signal?.throwIfAborted();
  if (!globalThis.navigator?.locks || !globalThis.indexedDB) {
    throw new PaxosError("Refused", "no Web Locks or IndexedDB: use https or localhost, and a 2024+ browser");
  }
  const database = await (signal ? unless(signal, open(scope)) : open(scope));
  const tab = new Tab(scope);
  await tab.live(revisionsLock(scope));
  return new Cluster(name, tab, database);
}

function open(name) {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(name);
    request.onupgradeneeded = () => request.result.createObjectStore(STORE);
    request.onsuccess = () => {
      request.result.onversionchange = () => request.result.close();
      resolve(request.result);
    };
    request.onerror = () => reject(new PaxosError("Storage", `cannot open the store: ${request.error}`));
  });
}

const invalid = (message) => new PaxosError("InvalidArgument", message);
const foreign = (option) => invalid(`options.${option}: not supported by "paxoskv/lite"; import "paxoskv"`);

/** The options, if there are no others than these. */
function known(options, ...names) {
  if (options !== undefined && typeof options !== "object") throw invalid("options: expected an object");
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value !== undefined && !names.includes(name)) throw foreign(name);
  }
  const { signal } = options ?? {};
  if (signal && !(signal instanceof AbortSignal)) throw invalid("options.signal: expected an AbortSignal");
  return options ?? {};
}

function text(value, what) {
  if (typeof value !== "string") throw invalid(`${what}: expected a string`);
  return value;
}

/** The id of a key, if IndexedDB takes it. */
function idOf(key) {
  try {
    indexedDB.cmp(key, key);
  } catch {
    throw invalid("key: expected a string, number, Date, bytes, or an array of these");
  }
  warnIfAmbiguous(key);
  return ["key", copied(key)];
}

const addressOf = async (session) => String((await session)?.id ?? (await session));
const isThere = ({ vacant }) => !vacant;

/** A record has a `generation`, and a `value` or `vacant`. It may be `erasable`, and have an end: `until`, or that of its `owner`. */
class Cluster {
  #tab;
  #database;

  constructor(name, tab, database) {
    this.name = name;
    [this.#tab, this.#database] = [tab, database];
    this.closed = aborted(tab.over);
    this.session = Promise.resolve({ id: tab.id, toString: () => tab.id });
    this.closed.then(() => database.close());
    database.onclose = database.onversionchange = () => tab.leave(new PaxosError("Storage", "the site's data was deleted"));
  }

  async leave() {
    this.#tab.leave();
  }

  /** Does a call, until it is aborted or this tab has left. */
  async #call(signal, work) {
    const over = this.#tab.with(signal);
    over.throwIfAborted();
    return unless(over, work(over));
  }

  /** Resolves to what `work` has passed on, once the transaction is on disk. */
  #transact(mode, work) {
    return new Promise((resolve, reject) => {
      this.#tab.over.throwIfAborted();
      const transaction = this.#database.transaction(STORE, mode, { durability: "strict" });
      let result;
      const fail = (error) => (reject(error), transaction.abort());
      transaction.oncomplete = () => resolve(result);
      transaction.onabort = () => reject(new PaxosError("Storage", `the store failed: ${transaction.error}`));
      work(transaction.objectStore(STORE), (passed) => (result = passed), fail);
    });
  }

  #get(id) {
    return this.#transact("readonly", (store, pass) => (store.get(id).onsuccess = ({ target }) => pass(target.result)));
  }

  /** Replaces a record by what `next` makes of it, if anything. */
  async #change(id, next) {
    const [record, changed] = await this.#transact("readwrite", (store, pass, fail) => {
      store.get(id).onsuccess = ({ target }) => {
        // Others would not hear of it.
        if (this.#tab.over.aborted) return fail(this.#tab.over.reason);
        const record = next(target.result);
        pass([record ?? target.result, record !== undefined]);
        if (!record) return;
        try {
          store.put(record, id);
        } catch (error) {
          return fail(invalid(`value: ${error.message}`));
        }
        // Others read after this transaction, and this tab may be left before it ends.
        this.#tab.say({ changed: id });
      };
    });
    return { record, changed };
  }

  /** Makes a key vacant, if it has that entry still, and that revision if one is given. */
  #vacate(id, { generation }, revision) {
    const vacated = { generation: generation + 1, vacant: true };
    return this.#change(id, (record) => (isAt(record, { generation, revision }) ? vacated : undefined));
  }

  async #isOver({ until, owner }) {
    return until <= Date.now() || (owner !== undefined && this.#tab.isGone(owner));
  }

  async #read(id) {
    for (;;) {
      const record = (await this.#get(id)) ?? { generation: 0, vacant: true };
      if (record.vacant || !(await this.#isOver(record))) return record;
      await this.#vacate(id, record);
    }
  }

  /** The records of a key, now and as they change. */
  async *#records(id, over) {
    let seen;
    while (!over.aborted) {
      const turn = new AbortController();
      try {
        const changed = this.#tab.on(({ changed }) => changed && indexedDB.cmp(changed, id) === 0, turn.signal);
        const record = await this.#read(id);
        if (["generation", "revision", "vacant"].some((name) => seen?.[name] !== record[name])) yield (seen = record);
        const ends = [changed, aborted(over, turn.signal)];
        // A timer stands still while the machine sleeps.
        if (record.until) ends.push(sleep(Math.min(record.until - Date.now(), 60_000), turn.signal));
        if (record.owner) ends.push(this.#tab.gone(record.owner, turn.signal));
        await Promise.race(ends);
      } finally {
        turn.abort();
      }
    }
  }

  async #first(id, over, wanted) {
    for await (const record of this.#records(id, over)) if (wanted(record)) return record;
    return undefined;
  }

  #states(id, signal) {
    const records = (over) => this.#records(id, over);
    return iterate(this.#tab.with(signal), async function* (over) {
      for await (const record of records(over)) {
        const { generation, vacant = false } = record;
        yield { generation, vacant, ...(!vacant && shown(record)) };
      }
    });
  }

  async put(key, value, options) {
    return this.#write(key, value, known(options, "erasable", "mutable", "expiresIn", "session", "signal"));
  }

  async set(key, value, options) {
    return this.#write(key, value, { ...known(options, "expiresIn", "session", "signal"), mutable: true }, true);
  }

  #write(key, value, { erasable, mutable, expiresIn, session, signal }, overwrites) {
    if (typeof (mutable ?? false) !== "boolean") throw invalid("options.mutable: expected true or false");
    if (mutable && erasable === false) throw invalid("options.erasable: mutable keys are always erasable");
    const [id, copy] = [idOf(key), copied(value)];
    if (expiresIn !== undefined && !(typeof expiresIn === "number" && expiresIn >= 0)) {
      throw invalid("options.expiresIn: expected a non-negative number of milliseconds");
    }
    const until = expiresIn === undefined ? undefined : Date.now() + expiresIn;
    return this.#call(signal, async () => {
      const entry = { value: copy, erasable, until, owner: session && (await addressOf(session)) };
      if (mutable) Object.assign(entry, { erasable: true, revision: 0 });
      for (;;) {
        const chosen = (overwrites && (await this.#revise(id, undefined, entry))) || (await this.#create(id, entry));
        if (chosen && (chosen.won || !overwrites)) return chosen;
      }
    });
  }

  /** Resolves to `undefined` if the entry that was in the way has ended. */
  async #create(id, entry) {
    if (entry.revision === 0) await refuseOlderTabs(`paxoskv-lite/${this.name}`, this.#tab);
    return this.#choose(id, (old) => (!old || old.vacant ? { ...entry, generation: old?.generation ?? 0 } : undefined));
  }

  /** Changes a record, then checks its leases, which a transaction cannot wait for. */
  async #choose(id, next) {
    const { record, changed: won } = await this.#change(id, next);
    if (record.vacant) return undefined;
    if (!(await this.#isOver(record))) return { ...shown(record), won };
    await this.#vacate(id, record);
    if (won) throw new PaxosError("LeaseEnded", "the session has ended or the deadline has passed");
    return undefined;
  }

  /** Replaces the value of an entry that has `version`, or of any. Resolves to `undefined` if the key is vacant. */
  async #revise(id, version, { value, ...leases }) {
    for (;;) {
      const record = await this.#read(id);
      if (record.vacant) return undefined;
      checkRevisable(record, leases);
      const expected = version ?? { generation: record.generation };
      if (!isAt(record, expected)) return { ...shown(record), won: false };
      const next = (old) => (isAt(old, expected) ? { ...old, value, revision: old.revision + 1 } : undefined);
      const chosen = await this.#choose(id, next);
      if (chosen?.won) return chosen;
    }
  }

  async swap(key, version, value, options) {
    const [id, expected, copy] = [idOf(key), versionOf(version, "version"), copied(value)];
    return this.#call(known(options, "signal").signal, () => this.#revise(id, expected, { value: copy }));
  }

  async update(given, change, options) {
    const [[, key], { signal }] = [idOf(given), known(options, "signal")];
    if (typeof change !== "function") throw invalid("update: expected a function");
    const steps = {
      change,
      create: (value) => this.put(key, value, { mutable: true, signal }),
      swap: (version, value) => this.swap(key, version, value, { signal }),
    };
    return this.#call(signal, async () => updateFrom(await this.get(key, { signal }), steps, PaxosError));
  }

  async get(key, options) {
    const { wait, signal } = known(options, "wait", "signal");
    const id = idOf(key);
    return this.#call(signal, async (over) => {
      const record = wait ? await this.#first(id, over, isThere) : await this.#read(id);
      return record.vacant ? undefined : shown(record);
    });
  }

  async erase(key, options) {
    const { signal, ifVersion } = known(options, "ifVersion", "signal");
    // The result of a get that found nothing must not make the erase unconditional.
    const version = options && "ifVersion" in options ? versionOf(ifVersion, "options.ifVersion") : undefined;
    const id = idOf(key);
    return this.#call(signal, async () => {
      const record = await this.#read(id);
      if (!isAt(record, version ?? record)) return false;
      if (!record.erasable) throw invalid("this entry was not put as erasable");
      return (await this.#vacate(id, record, version?.revision)).changed;
    });
  }

  watch(key, options) {
    return this.#states(idOf(key), known(options, "signal").signal);
  }

  async lock(name, options, task) {
    if (task === undefined) [options, task] = [undefined, options];
    const { signal, by = true, ...how } = known(options, "mode", "ifAvailable", "steal", "by", "signal");
    const id = ["lock", text(name, "name")];
    if (![undefined, "exclusive", "shared"].includes(how.mode)) throw invalid('options.mode: expected "exclusive" or "shared"');
    if (how.steal && (how.ifAvailable || how.mode === "shared")) {
      throw invalid('options.steal: cannot be used with ifAvailable or mode: "shared"');
    }
    if (typeof task !== "function") throw invalid("lock: expected a callback function");
    const held = await this.#call(signal, (over) => this.#take(id, copied(by), over, how));
    if (!held) return task(null);
    try {
      const result = await task(held);
      held.signal.throwIfAborted();
      return result;
    } finally {
      await held.release();
    }
  }

  /** Waits for a Web Lock, and puts the record that has the fencing token. */
  async #take(id, value, over, how) {
    const name = id.join("/");
    const hold = new Hold(this.#tab, `paxoskv-lite/${this.name}`, name);
    if (!(await hold.take(how, over))) return null;
    const record = await this.#enter(id, value, hold.lost).catch((error) => {
      hold.free();
      throw error;
    });
    const address = `${this.#tab.id}/${name}/${record.generation}`;
    this.#tab.open(address);
    aborted(hold.ended).then(() => this.#tab.close(address));
    const held = {
      fencingToken: record.generation,
      signal: hold.lost,
      session: address,
      messages: (options) => this.#tab.messages(address, known(options, "signal").signal, hold.ended),
      detach() {
        throw invalid('detach needs a TTL: not supported by "paxoskv/lite"; import "paxoskv"');
      },
      release: async () => {
        try {
          if (!hold.isFree && !this.#tab.over.aborted) await this.#vacate(id, record);
        } finally {
          hold.free();
        }
      },
    };
    if (over.aborted) await held.release();
    return held;
  }

  /** Puts the record of a holder, unless that has lost the lock meanwhile. */
  async #enter(id, value, lost) {
    for (;;) {
      const before = await this.#get(id);
      // A busy tab may not have heard yet that the lock was stolen. It has when this is answered.
      await this.#tab.isGone(this.#tab.id);
      lost.throwIfAborted();
      const generation = before ? before.generation + (before.vacant ? 0 : 1) : 0;
      const isSame = (old) => old?.generation === before?.generation && old?.vacant === before?.vacant;
      const next = (old) => (isSame(old) ? { value, owner: this.#tab.id, generation } : undefined);
      const { record, changed } = await this.#change(id, next);
      if (changed) return record;
    }
  }

  election(name) {
    const id = ["election", text(name, "name")];
    let office;
    return {
      campaign: async (value, options) => {
        const [copy, { signal }] = [copied(value), known(options, "signal")];
        return (office = await this.#call(signal, (over) => this.#take(id, copy, over, {})));
      },
      resign: async () => office?.release(),
      leader: async () => {
        const { vacant, value, generation } = await this.#call(undefined, () => this.#read(id));
        return vacant ? undefined : { value, generation };
      },
      observe: (options) => this.#states(id, known(options, "signal").signal),
      call: async (request, options) => {
        const [copy, { signal }] = [copied(request), known(options, "signal")];
        return this.#call(signal, (over) => this.#ask(id, copy, over));
      },
    };
  }

  /** Asks whoever is in office, and the next one where nobody has received that. */
  async #ask(id, request, over) {
    while (!over.aborted) {
      const { generation, owner } = await this.#first(id, over, isThere);
      const isLost = (record) => record.vacant || record.generation !== generation;
      const lost = (signal) => this.#first(id, AbortSignal.any([over, signal]), isLost);
      const answer = await this.#tab.send(`${owner}/${id[0]}/${id[1]}/${generation}`, request, true, lost);
      if (answer) return { value: answer.value, generation };
      await sleep(100);
    }
    return undefined;
  }

  async #send(to, message, asks, options) {
    const [copy, { signal }] = [copied(message), known(options, "signal")];
    return this.#call(signal, async (over) => {
      const address = await addressOf(to);
      const lost = (signal) => Promise.race([this.#tab.gone(address, signal), aborted(over, signal)]);
      const answer = await this.#tab.send(address, copy, asks, lost);
      if (!answer) throw new PaxosError("LeaseEnded", "that session has ended");
      return answer.value;
    });
  }

  send(to, message, options) {
    return this.#send(to, message, false, options);
  }

  call(to, request, options) {
    return this.#send(to, request, true, options);
  }

  messages(options) {
    return this.#tab.messages(this.#tab.id, known(options, "signal").signal);
  }
}
