// The module "paxoskv/lite": the tabs of one browser agree without WebAssembly. They share one disk, on which the browser orders
// their transactions. So IndexedDB decides, and Web Locks say who holds what, and which tabs are alive.

import { timeoutOf } from "../common/default_timeout.js";
import { DISPOSE } from "../common/dispose.js";
import { Drain } from "../common/drain.js";
import { refuseOptions, warnOfOptions } from "../common/ignored.js";
import { named, quoted } from "../common/names.js";
import { mustReturn } from "../common/update.js";
import { UNSUPPORTED, known } from "./options.js";
import { warn } from "../common/warn.js";
import { Hold } from "./lite_lock.js";
import { inTurn } from "./turns.js";
import { anySignal } from "../common/signals.js";
import { sleep } from "../common/sleep.js";
import { firstAborted as aborted } from "../common/waiting.js";
import { copied, tabOf } from "./lite_tab.js";
import { AMBIGUOUS, isAmbiguousNumber } from "../common/ambiguous_keys.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { bindMethods } from "../common/bound.js";
import { warnIfMixed } from "../browser/mixed_entries.js";
import { Server, resultOf } from "../common/serve.js";
import { TabPresence } from "../browser/tab_presence.js";
import { Membership, restored } from "./membership.js";
import { checkRevisable, isAt, shown, versionOf } from "./mutable.js";

export { PaxosError };

/** The methods that only the full builds have. */
const MISSING =
  "keys watchPrefix erasePrefix expiry owner createBucket dropBucket locks query barrier register whereis monitor " +
  "openSession resumeSession renewSession endSession replace resize releases status statuses";

export async function join(name, options) {
  const limits = known(options, "timeout defaultTimeout transport throwOnLeave rejoin onCleared");
  if (limits.onCleared && !limits.rejoin) throw invalid("options.onCleared: needs rejoin: true");
  const scope = `paxoskv-lite/${text(name, "name")}`;
  if (!globalThis.navigator?.locks || !globalThis.indexedDB) {
    throw new PaxosError("Refused", "no Web Locks or IndexedDB: use https or localhost, and a 2024+ browser");
  }
  const membership = new Membership(scope, limits);
  await membership.join(limits);
  warnIfMixed(name, `paxoskv/${name}/node/`).catch(ignore);
  return new Cluster(name, membership, limits.defaultTimeout);
}

function text(value, what) {
  if (typeof value !== "string") throw invalid(`${what}: expected a string`);
  return value;
}

/** The id of a key, if IndexedDB takes it. */
function idOf(key) {
  try {
    key = copied(key);
    indexedDB.cmp(key, key);
  } catch {
    throw invalid("key: expected a string, number, Date, bytes, or an array of these");
  }
  if ([key].flat(Infinity).some(isAmbiguousNumber)) warn(AMBIGUOUS);
  return ["key", key];
}

async function addressOf(session, what) {
  const address = (await session)?.id ?? (await session);
  if (typeof address !== "string" || !/^[\w-]{36}/.test(address)) throw invalid(`${what}: expected a session`);
  return address;
}

/** Names a key, a lock or an election in errors. */
const nameOf = (id) => named(...id);
/** The address for requests to a leader. */
const mailboxOf = (id, { owner, generation }) => [owner, ...id, generation].join("/");
const isSame = (one, other) => ["generation", "revision", "vacant"].every((name) => one?.[name] === other?.[name]);
const isThere = ({ vacant }) => !vacant;
/** For each lock or leadership, a signal that is aborted once it is released or lost. */
const ends = new WeakMap();

/** A record has a `generation`, and a `value` or `vacant`. It may be `erasable`, and have an end: `until`, or that of its `owner`. */
class Cluster {
  #membership;
  #presence;
  #defaultTimeout;
  #drain = new Drain();
  /** The signals of the updates that take their own turns. */
  #retries = new WeakSet();
  /** Keeps Vue from wrapping it in a proxy, through which private fields cannot be read. */
  [Symbol.toStringTag] = "Cluster";

  constructor(name, membership, defaultTimeout) {
    this.name = name;
    this.#membership = membership;
    this.#defaultTimeout = defaultTimeout;
    this.closed = aborted(membership.over);
    this.#presence = new TabPresence({
      scope: this.#tab.scope,
      memberId: crypto.randomUUID(),
      leaving: membership.over,
      address: () => membership.call({}, async () => this.#register(), true),
      call: (options, work) => membership.call(this.#known("presence", options), work, true),
      iterate: (options, generate) => membership.iterate(known(options, "onQuorum").signal, generate),
    });
    this.presence = this.#presence.handle;
    bindMethods(this);
  }

  /** The checked options of a call that takes a `timeout`. */
  #known(method, options, names) {
    const checked = known(options, names);
    return { ...checked, timeout: timeoutOf(method, checked, this.#defaultTimeout) };
  }

  #register() {
    this.#tab.broadcasts.listen(this.#tab.id);
    return { id: this.#tab.id, ended: aborted(this.#tab.over) };
  }

  get #tab() {
    return this.#membership.tab;
  }

  get #store() {
    return this.#membership.store;
  }

  get session() {
    return this.#membership.joined?.then(() => this.#tab.session) ?? this.#tab.session;
  }

  async leave(options) {
    const draining = this.#drain.beforeLeave(options);
    if (draining) await draining;
    this.#membership.leave();
  }

  [DISPOSE]() {
    return this.leave();
  }

  /** Makes a key vacant, if it has that entry still, and that revision if one is given. */
  #vacate(id, { generation }, revision) {
    const vacated = { generation: generation + 1, vacant: true };
    return this.#store.transact(id, (record) => (isAt(record, { generation, revision }) ? vacated : undefined));
  }

  /** A holder's record ends with its `session`. Stored records can have `owner: null`, which means no owner. */
  async #isOver({ until, owner, session = owner }) {
    // The clock comes last, because the deadline can pass during the other check.
    return (session && (await this.#tab.isGone(session))) || until <= Date.now();
  }

  async #read(id) {
    for (;;) {
      const { record = { generation: 0, vacant: true } } = await this.#store.transact(id);
      if (record.vacant || !(await this.#isOver(record))) return record;
      await this.#vacate(id, record);
    }
  }

  /** The records of a key, now and whenever they may have changed. */
  async *#records(id, over) {
    while (!over.aborted) {
      const turn = new AbortController();
      try {
        const changed = this.#tab.on(({ changed }) => changed && indexedDB.cmp(changed, id) === 0, turn.signal);
        const record = await this.#read(id);
        yield record;
        const ends = [changed, aborted(over, turn.signal)];
        // A timer stands still while the machine sleeps.
        if (record.until) ends.push(sleep(Math.min(record.until - Date.now(), 60_000), turn.signal));
        if (record.owner) ends.push(this.#tab.gone(record.session ?? record.owner, turn.signal));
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

  #states(id, options) {
    const membership = this.#membership;
    const records = (over) => this.#records(id, over);
    let seen;
    return membership.iterate(known(options, "onQuorum").signal, async function* (over) {
      for await (const record of records(over)) {
        const { generation, revision, vacant = false } = record;
        // Generations start again when the data is cleared.
        const version = [membership.store.identity, generation, revision, vacant].join();
        if (version !== seen) yield { generation, vacant, ...(!vacant && shown(record)) };
        seen = version;
      }
    });
  }

  #callOn(id, limits, work, mayRepeat) {
    return this.#membership.call({ ...limits, what: nameOf(id) }, work, mayRepeat);
  }

  /** Makes a call that can make an update lose. */
  #change(id, limits, task) {
    const hasTurn = this.#retries.has(limits.signal);
    return this.#callOn(id, limits, (over) => (hasTurn ? task() : inTurn(this.#tab, id, over, task)));
  }

  async put(key, value, options) {
    return this.#write(key, value, this.#known("put", options, "timeout expiresIn session erasable mutable"));
  }

  async set(key, value, options) {
    const checked = this.#known("set", options, "timeout expiresIn session");
    return this.#write(key, value, { ...checked, mutable: true }, true);
  }

  #write(key, value, { erasable, mutable, expiresIn, session, ...limits }, overwrites) {
    if (mutable && erasable === false) throw invalid("options.erasable: mutable keys are always erasable");
    const [id, copy] = [idOf(key), copied(value)];
    const until = expiresIn === undefined ? undefined : Date.now() + expiresIn;
    const write = async () => {
      const { over } = this.#tab;
      const owner = session === undefined ? undefined : await addressOf(session, "options.session");
      over.throwIfAborted();
      const entry = { value: copy, erasable, until, owner };
      if (mutable) Object.assign(entry, { erasable: true, revision: 0 });
      for (;;) {
        const chosen = (overwrites && (await this.#revise(id, undefined, entry))) || (await this.#create(id, entry));
        if (chosen && (chosen.won || !overwrites)) return chosen;
      }
    };
    return mutable ? this.#change(id, limits, write) : this.#callOn(id, limits, write);
  }

  /** Resolves to `undefined` if the entry that was in the way has ended. */
  #create(id, entry) {
    return this.#choose(id, (old) => (!old || old.vacant ? { ...entry, generation: old?.generation ?? 0 } : undefined));
  }

  /** Changes a record, then checks its leases, which a transaction cannot wait for. */
  async #choose(id, next) {
    const { record, changed: won } = await this.#store.transact(id, next);
    if (record.vacant) return undefined;
    if (!(await this.#isOver(record))) return { ...shown(record), won };
    await this.#vacate(id, record);
    if (!won) return undefined;
    const why = "its session or deadline is over; the value may have been visible";
    throw new PaxosError("LeaseEnded", `${nameOf(id)}: ${why}`);
  }

  /** Replaces the value of an entry that has `version`, or of any. Resolves to `undefined` if the key is vacant. */
  async #revise(id, version, { value, ...leases }) {
    for (;;) {
      const record = await this.#read(id);
      if (record.vacant) return undefined;
      checkRevisable(record, leases, nameOf(id));
      const expected = version ?? { generation: record.generation };
      if (!isAt(record, expected)) return { ...shown(record), won: false };
      const next = (old) => (isAt(old, expected) ? { ...old, value, revision: old.revision + 1 } : undefined);
      const chosen = await this.#choose(id, next);
      if (chosen?.won) return chosen;
    }
  }

  async swap(key, version, value, options) {
    const [id, expected, copy] = [idOf(key), versionOf(version, "version"), copied(value)];
    return this.#change(id, this.#known("swap", options), () => this.#revise(id, expected, { value: copy }));
  }

  async update(given, change, options) {
    const id = idOf(given);
    const [, key] = id;
    if (typeof change !== "function") throw invalid("update: expected a function");
    const checked = this.#known("update", options, "timeout expiresIn session");
    return this.#callOn(id, checked, async (signal) => {
      // The signal covers the timeout of all steps.
      const step = { timeout: Infinity, signal };
      let took;
      const attempt = async () => {
        const found = await this.get(key, step);
        if (found) checkRevisable(found, {}, nameOf(id));
        const start = performance.now();
        const value = await mustReturn(change, nameOf(id), PaxosError)(found?.value);
        took = performance.now() - start;
        if (found) return this.swap(key, found, value, step);
        return this.put(key, value, { ...checked, mutable: true, ...step });
      };
      // The first try computes without a turn, so that an uncontended update delays nobody.
      let chosen = await attempt();
      this.#retries.add(signal);
      while (!chosen?.won) chosen = await inTurn(this.#tab, id, signal, attempt, took);
      return chosen;
    });
  }

  async get(key, options) {
    const { wait, ...limits } = this.#known("get", options, "timeout wait");
    return this.#get(idOf(key), limits, wait);
  }

  async #get(id, limits, wait) {
    const read = (over) => (wait ? this.#first(id, over, isThere) : this.#read(id));
    const record = await this.#callOn(id, limits, read, true);
    return record.vacant ? undefined : shown(record);
  }

  async erase(key, options) {
    const { ifVersion, ...limits } = this.#known("erase", options, "timeout ifVersion");
    // The result of a get that found nothing must not make the erase unconditional.
    const version = options && "ifVersion" in options ? versionOf(ifVersion, "options.ifVersion") : undefined;
    const id = idOf(key);
    return this.#change(id, limits, async () => {
      const record = await this.#read(id);
      if (!isAt(record, version ?? record)) return false;
      if (!record.erasable) throw invalid(`${nameOf(id)} was not put as erasable`);
      return (await this.#vacate(id, record, version?.revision)).changed;
    });
  }

  watch(key, options) {
    return this.#states(idOf(key), options);
  }

  async lock(name, options, task) {
    if (typeof options === "function") {
      refuseOptions(task, "lock takes its options before the callback");
      [options, task] = [undefined, options];
    }
    // Web Locks cannot count their holders.
    if (options?.limit) throw new PaxosError("Unsupported", `limit: ${UNSUPPORTED}`);
    const { by = true, ...how } = this.#known("lock", options, "timeout steal mode ifAvailable by");
    const id = ["lock", text(name, "name")];
    if (how.steal && (how.ifAvailable || how.mode === "shared")) {
      throw invalid('options.steal: cannot be used with ifAvailable or mode: "shared"');
    }
    if (typeof task !== "function") throw invalid("lock: expected a function");
    const { held, lost } = (await this.#acquire(nameOf(id), id, copied(by), how)) ?? {};
    if (!held) return task(null);
    try {
      const result = await this.#drain.call(held, () => task(held));
      lost.throwIfAborted();
      return result;
    } finally {
      await held.release();
      await restored;
    }
  }

  #acquire(what, id, value, how) {
    return this.#drain.acquire(what, how.signal, async (signal) => {
      const held = await this.#take(id, value, { ...how, signal });
      return held && { held, lost: held.signal, ended: ends.get(held), release: held.release };
    });
  }

  /** Waits for a Web Lock, and puts the record that has the fencing token. */
  #take(id, value, { mode = "exclusive", ifAvailable, steal, ...limits }) {
    const take = async (over) => {
      for (;;) {
        await this.#tab.resumed;
        over.throwIfAborted();
        const hold = new Hold(this.#tab, id.join("/"), nameOf(id));
        try {
          if (!(await hold.take({ mode, ifAvailable, steal }, over))) return void hold.free();
          const held = this.#grant(id, mode, hold, await this.#enter(id, value, hold));
          if (over.aborted) await held.release();
          hold.lost.throwIfAborted();
          return held;
        } catch (error) {
          hold.free();
          // A request that was frozen or overtaken queues again. Two that steal could do so for ever.
          if (steal || !hold.lost.aborted) throw error;
        }
      }
    };
    return this.#callOn(id, limits, take, true).catch(async (error) => {
      if (error?.code !== "Timeout" || limits.signal.aborted) throw error;
      // The store may be what has taken so long.
      const { record } = (await Promise.race([this.#store.transact(id), sleep(100)]).catch(ignore)) ?? {};
      if (!record?.owner) throw error;
      const holder = typeof record.value === "string" ? quoted(record.value) : `the tab ${record.owner}`;
      throw new PaxosError("Timeout", `${error.message}: it is held by ${holder}`);
    });
  }

  #grant(id, mode, hold, record) {
    const { session, lost, ended } = hold;
    let released;
    // If the write fails, the record ends with its session.
    const release = () => (released ??= this.#vacate(id, record).catch(ignore).then(() => hold.free()));
    this.#tab.open([session, mailboxOf(id, record)], ended);
    aborted(lost).then(release);
    const held = {
      name: id[1],
      mode,
      fencingToken: record.generation,
      signal: lost,
      session,
      messages: (options) => this.#messages(options, session, ended),
      detach() {
        throw invalid(`detach: ${UNSUPPORTED}`);
      },
      release(options) {
        warnOfOptions("release", options);
        return release();
      },
      [DISPOSE]: release,
    };
    ends.set(held, ended);
    return held;
  }

  /** Puts the record of a holder, unless that has lost the lock meanwhile. */
  async #enter(id, value, { lost, session }) {
    for (;;) {
      const { record: before } = await this.#store.transact(id);
      // A busy tab may not have heard yet that the lock was stolen. It has when this is answered.
      await this.#tab.isGone(this.#tab.id);
      lost.throwIfAborted();
      const generation = before ? before.generation + (before.vacant ? 0 : 1) : 0;
      const next = (old) => (isSame(old, before) ? { value, owner: this.#tab.id, session, generation } : undefined);
      const { record, changed } = await this.#store.transact(id, next);
      if (changed) return record;
    }
  }

  election(name, options) {
    refuseOptions(options, "election takes no options; pass them to campaign");
    const id = ["election", text(name, "name")];
    let office;
    const campaign = async (value, options) => {
      const [copy, how] = [copied(value), this.#known("campaign", options, "timeout steal")];
      return (office = (await this.#acquire(named("leadership of", name), id, copy, how)).held);
    };
    const server = new Server({
      name,
      leaving: this.#membership.over,
      drain: this.#drain,
      campaign: ({ value = null, signal }) => campaign(value, { signal }),
      untilEnded: (held, signal) => anySignal(signal, ends.get(held)),
      requests: (held, signal) => held.messages({ signal }),
    });
    return {
      campaign: (value, options) => server.adopt(campaign(value, options)),
      serve: (handler, options) => server.serve(handler, known(options, "value concurrent onLead work")),
      resign: async (options) => (warnOfOptions("resign", options), office?.release()),
      leader: async (options) => this.#get(id, this.#known("leader", options, "timeout")),
      observe: (options) => this.#states(id, options),
      call: async (request, options) => {
        const [limits, copy] = [this.#known("call", options, "timeout retry"), copied(request)];
        return this.#callOn(id, limits, (over) => this.#ask(id, copy, limits.retry, over), limits.retry);
      },
    };
  }

  /** Asks whoever is in office, and the next one where nobody has received that. */
  async #ask(id, request, retry, over) {
    while (!over.aborted) {
      const leader = await this.#first(id, over, isThere);
      const isLost = (record) => !isSame(record, leader);
      const lost = (signal) => this.#first(id, anySignal(over, signal), isLost);
      try {
        const answer = await this.#tab.send(mailboxOf(id, leader), request, true, lost);
        if (answer) return resultOf({ value: answer.value, generation: leader.generation });
      } catch (error) {
        if (!(error instanceof PaxosError && error.code === "Timeout")) throw error;
        if (!retry) throw Object.assign(error, { leaderLost: true });
      }
      await sleep(100);
    }
    return undefined;
  }

  async #send(to, message, asks, options) {
    const [copy, limits] = [copied(message), this.#known(asks ? "call" : "send", options)];
    return this.#membership.call(limits, async (over) => {
      const address = await addressOf(to, "to");
      const lost = (signal) => Promise.race([this.#tab.gone(tabOf(address), signal), aborted(over, signal)]);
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

  async broadcast(value, options) {
    const [data, { signal, timeout }] = [copied(value), this.#known("broadcast", options)];
    const post = (over) =>
      this.#tab.broadcasts.post({ from: this.#tab.id, data }, { signal: over, timeout }, {
        others: () => this.#presence.others(),
        send: (to, left) => this.send(to, data, { signal, timeout: left }),
      });
    // In a burst, the signals that `call` creates would take most of the time.
    if (signal || this.#tab.over.aborted) return this.#membership.call({ signal }, post);
    return post(this.#tab.over).finally(() => restored);
  }

  /** What comes to a session until it has `ended`, or else to each member. */
  #messages(options, session, ended) {
    const receive = (over) => this.#tab.receive(session ?? this.#tab.id, anySignal(over, ended));
    return this.#membership.iterate(known(options, "signal").signal, receive);
  }

  messages(options) {
    const messages = this.#messages(options);
    this.#presence.register();
    return messages;
  }
}

for (const name of MISSING.split(" ")) {
  Cluster.prototype[name] = () => {
    throw new PaxosError("Unsupported", `${name}: ${UNSUPPORTED}`);
  };
}
