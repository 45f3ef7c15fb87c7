// The cluster's handle. `types/cluster.d.ts` says what each method does.
//
// Each method reads its arguments at once, so that a caller may change them afterwards. Garbage collection ends nothing: the tab owns its nodes,
// its sessions and its locks, which end when a method ends them.

import { bindMethods } from "../common/bound.js";
import { checkOnRead } from "../common/checked_signal.js";
import { clock } from "../common/clock.js";
import { DISPOSE } from "../common/dispose.js";
import { Drain } from "../common/drain.js";
import { encode } from "../common/encode.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { refuseOptions, warnOfOptions } from "../common/ignored.js";
import { encodeKey, nameOfKey, namingKey } from "../common/keys.js";
import { named } from "../common/names.js";
import { count, seatNumber, sessionId, text, version } from "../common/options.js";
import { Server, callLeader } from "../common/serve.js";
import { anySignal } from "../common/signals.js";
import { MIXED_TTL, mixesTtl } from "../common/update.js";
import { unlessAborted } from "../common/waiting.js";
import { readCall } from "./call_options.js";
import { retryOverloaded, timed } from "./calls.js";
import { readExpiry } from "./expiry.js";
import { Handle } from "./handle.js";
import { fromCluster, hold, holdingOf } from "./held.js";
import { listing, readListOptions } from "./listings.js";
import { holders, lock, query } from "./locks.js";
import { swap, update } from "./mutable.js";
import { withQuorum } from "./quorum.js";
import { withReset } from "./reset.js";
import { isUp } from "./seats.js";
import { adoptSession, markClosed, openSession, ownSession } from "./session.js";
import { ownMessages, untilLeave } from "./streams.js";

/** @typedef {import("../types/cluster.js").Cluster} Promised */

const TIMED = "timeout signal";
const KEY = `bucket ${TIMED}`;
const LEASED = `session until expiresIn boundTo boundToBucket ${KEY}`;
const SLIDING = "ttl changeTtl";
const HELD = `ttl session ${TIMED}`;
const WATCH = "onQuorum signal";

/** How long new seats may take to copy all keys, in milliseconds, and how often that is looked at. After that the cluster says what it lacks. */
const COPYING = 10_000;
const LOOK = 50;

const watch = (tab, begin, options) =>
  withQuorum(tab, untilLeave(tab, tab.iterate(begin, options.signal, tab.unlessCleared)), options);

/** @returns {never} */
function refusePresence() {
  throw new PaxosError("Unsupported", "presence and broadcast need a room, or a cluster that has only tabs");
}

const NO_PRESENCE = {
  set: async (_value, _options) => refusePresence(),
  list: async (_options) => refusePresence(),
  watch: refusePresence,
};

const tabs = new WeakMap();

/** @type {(cluster: Cluster) => import("./tab.js").Tab} For the package's own modules. */
export const tabOf = (cluster) => tabs.get(cluster);

/** @implements {Promised} */
export class Cluster extends Handle {
  /** @type {import("./tab.js").Tab} */
  #tab;

  constructor(tab) {
    super();
    this.#tab = tab;
    tab.drain ??= new Drain();
    tabs.set(this, tab);
    bindMethods(this);
  }

  #read(method, options, names) {
    return readCall(this.#tab, method, options, names);
  }

  get name() {
    return this.#tab.plan.name;
  }

  get seat() {
    return this.#tab.seat;
  }

  get closed() {
    return this.#tab.closed;
  }

  async put(key, value, options) {
    const checked = this.#read("put", options, `erasable mutable ${LEASED}`);
    return this.#put(encodeKey(key, true), value, checked);
  }

  async set(key, value, options) {
    const checked = this.#read("set", options, `${SLIDING} ${LEASED}`);
    return this.#put(encodeKey(key, true), value, { ...checked, overwrites: true });
  }

  async swap(key, expected, value, options) {
    const [bytes, current] = [encodeKey(key, true), version(expected, "version")];
    return swap(this.#tab, bytes, current, value, this.#read("swap", options, `${SLIDING} ${KEY}`));
  }

  async update(key, change, options) {
    const [bytes, checked] = [encodeKey(key, true), this.#read("update", options, `${SLIDING} ${LEASED}`)];
    // A promise of a session is awaited only if the key is vacant.
    checked.session?.catch?.(ignore);
    if (mixesTtl(checked)) throw invalid(MIXED_TTL);
    const create = (value, timeout) => this.#put(bytes, value, { ...checked, mutable: true, timeout });
    return update(this.#tab, bytes, change, create, checked).catch(this.#tab.fail);
  }

  async #put(bytes, value, { bucket, timeout, signal, ...leases }) {
    const [item, tab] = [encode(value), this.#tab];
    const end = performance.now() + timeout;
    // It may be a promise, as `cluster.session` is, which waits for a quorum.
    if (leases.session?.then) {
      const timedOut = () => tab.timedOut(nameOfKey(bytes));
      leases.session = await clock.within(timeout, timedOut, (late) => unlessAborted(leases.session, signal, late));
    }
    const { session } = leases;
    if ("session" in leases) leases.session = sessionId(session);
    const put = (core, left) => {
      const holding = holdingOf(tab, session);
      if (!holding) return core.put(bucket, bytes, item, leases, left);
      return core.putHeld(holding, bucket, bytes, item, leases, left);
    };
    // A seat may refuse one copy of a write-once put and execute another, so `Overloaded` proves nothing then.
    const isSafe = leases.mutable || leases.overwrites || !tab.plan.mayRepeatFrames;
    const run = (left) =>
      isSafe ? timed(tab, { timeout: left, signal }, put) : tab.request((core) => put(core, left), signal);
    return namingKey(bytes, tab.admit(bytes, item, run, { timeout: end - performance.now(), signal }), signal);
  }

  async get(key, options) {
    const { bucket, local = false, wait = false, ...limits } = this.#read("get", options, `local wait ${KEY}`);
    const bytes = encodeKey(key);
    return timed(this.#tab, limits, (core, left) => core.get(bucket, bytes, local, wait, left));
  }

  async erase(key, options) {
    const { bucket, timeout, signal } = this.#read("erase", options, `ifVersion ${KEY}`);
    const bytes = encodeKey(key);
    // The result of a get that found nothing must not make the erase unconditional.
    if (options && "ifVersion" in options) {
      const { generation, revision } = version(options.ifVersion, "options.ifVersion");
      const limits = { timeout, signal };
      const erase = (core, left) => core.eraseVersion(bucket, bytes, generation, revision, left);
      return namingKey(bytes, timed(this.#tab, limits, erase), signal);
    }
    // Another seat may have erased the entry before one answers `Overloaded`. A repeat could erase the next entry.
    return namingKey(bytes, this.#tab.request((core) => core.erase(bucket, bytes, timeout), signal), signal);
  }

  async erasePrefix(prefix, options) {
    const [start, { bucket, ...limits }] = [text(prefix, "prefix"), this.#read("erasePrefix", options, KEY)];
    return timed(this.#tab, limits, (core, left) => core.erasePrefix(bucket, start, left));
  }

  async expiry(key, options) {
    return readExpiry(this.#tab, encodeKey(key), this.#read("expiry", options, KEY));
  }

  async owner(key, options) {
    const { bucket, ...limits } = this.#read("owner", options, KEY);
    const bytes = encodeKey(key);
    return timed(this.#tab, limits, (core, left) => core.owner(bucket, bytes, left));
  }

  keys(prefix, options) {
    const { bucket, ...limits } = readListOptions(this.#tab, "keys", options, KEY);
    return listing(this.#tab, limits, (core, ...how) => core.keys(bucket, text(prefix ?? "", "prefix"), ...how));
  }

  watch(key, options) {
    const { bucket, from, ...rest } = this.#read("watch", options, `bucket from ${WATCH}`);
    return watch(this.#tab, (core) => core.watch(bucket, encodeKey(key), from), rest);
  }

  watchPrefix(prefix, options) {
    const { bucket, onReset, ...rest } = this.#read("watchPrefix", options, `bucket onReset ${WATCH}`);
    const items = watch(this.#tab, (core) => core.watchPrefix(bucket, text(prefix ?? "", "prefix"), !!onReset), rest);
    return onReset ? withReset(items, onReset) : items;
  }

  async createBucket(name, options) {
    const { droppable = false, ...limits } = this.#read("createBucket", options, `droppable ${TIMED}`);
    return timed(this.#tab, limits, (core, left) => core.createBucket(text(name, "name"), droppable, left));
  }

  async dropBucket(name, options) {
    const { timeout, signal } = this.#read("dropBucket", options, TIMED);
    return this.#tab.request((core) => core.dropBucket(text(name, "name"), timeout), signal);
  }

  lock(name, options, task) {
    return lock(this.#tab, name, options, task).catch(this.#tab.fail);
  }

  locks(options) {
    return holders(this.#tab, options);
  }

  query(options) {
    return query(this.#tab, options).catch(this.#tab.fail);
  }

  election(name, options) {
    refuseOptions(options, "election takes no options; pass them to campaign");
    return new Election(this, text(name, "name"));
  }

  async barrier(name, parties, options) {
    const { expiresIn, timeout, signal } = this.#read("barrier", options, `expiresIn ${TIMED}`);
    const wait = (core) => core.barrier(text(name, "name"), count(parties, "parties"), timeout, expiresIn);
    return this.#tab.request(wait, signal);
  }

  async register(given, value, options) {
    const [name, item, checked] = [text(given, "name"), encode(value), this.#read("register", options, HELD)];
    const take = fromCluster(this.#tab, checked, (core, timeout) => core.register(name, item, timeout));
    const what = named("name", name);
    const wait = (signal) => hold(this.#tab, take, { ...checked, signal, what, value: item });
    return (await this.#tab.drain.acquire(what, checked.signal, wait))?.held;
  }

  async whereis(name, options) {
    const limits = this.#read("whereis", options, TIMED);
    return timed(this.#tab, limits, (core, left) => core.whereis(text(name, "name"), left));
  }

  get session() {
    return this.#tab.withinDefault(ownSession(this.#tab));
  }

  async openSession(options) {
    return (await openSession(this.#tab, false, this.#read("openSession", options, `ttl ${TIMED}`))).session;
  }

  async resumeSession(session, options) {
    const [limits, tab] = [this.#read("resumeSession", options, TIMED), this.#tab];
    const opened = await timed(tab, limits, (core, left) => core.resumeSession(sessionId(session), left));
    return adoptSession(tab, opened).session;
  }

  async renewSession(session, options) {
    const limits = this.#read("renewSession", options, TIMED);
    return timed(this.#tab, limits, (core, left) => core.renewSession(sessionId(session), left));
  }

  async endSession(session, options) {
    const [{ timeout, signal }, tab] = [this.#read("endSession", options, TIMED), this.#tab];
    markClosed(tab, sessionId(session));
    const end = (late) => tab.request((core) => core.endSession(sessionId(session)), signal, late);
    const timedOut = () => new PaxosError(tab.timedOut().code, "timed out: the session may still be ended");
    try {
      return await retryOverloaded(tab, { timeout, signal }, (left) => clock.within(left, timedOut, end));
    } catch (error) {
      // The session may live on, and its later loss must not end `messages`.
      markClosed(tab, sessionId(session), false);
      throw error;
    }
  }

  async monitor(session, options) {
    const { timeout, signal } = this.#read("monitor", options, TIMED);
    const attempt = (left) => this.#tab.call((core) => core.monitor(sessionId(session), left), signal);
    return retryOverloaded(this.#tab, { timeout, signal }, attempt);
  }

  async send(to, message, options) {
    const { timeout, signal } = this.#read("send", options, TIMED);
    return this.#tab.request((core) => core.send(sessionId(to), encode(message), timeout), signal);
  }

  async call(to, request, options) {
    const { timeout, signal } = this.#read("call", options, TIMED);
    return this.#tab.request((core) => core.call(sessionId(to), encode(request), timeout), signal);
  }

  messages(options) {
    return ownMessages(this.#tab, this.#read("messages", options, "endWithSession signal"));
  }

  /** @returns {Promised["presence"]} */
  get presence() {
    return NO_PRESENCE;
  }

  /** @returns {Promise<number>} */
  async broadcast(_value, _options) {
    return refusePresence();
  }

  async replace(seat, options) {
    const { with: heir, timeout, signal } = this.#read("replace", options, `with ${TIMED}`);
    return this.#tab.request((core) => core.replace(seatNumber(seat, "seat"), heir, timeout), signal);
  }

  async resize(given, options) {
    const [size, tab] = [seatNumber(given, "seats"), this.#tab];
    const { timeout, signal } = this.#read("resize", options, TIMED);
    const end = performance.now() + timeout;
    // Tabs take the new seats once these are there.
    const seats = tab.plan.anySeat ? tab.seats : undefined;
    try {
      if (seats) await prepare(tab, size, timeout / 2, signal);
      return await tab.request((core) => core.resize(size, !seats, end - performance.now()), signal);
    } finally {
      seats?.expect(0);
    }
  }

  async releases(options) {
    const [limits, tab] = [this.#read("releases", options, TIMED), this.#tab];
    const seats = await timed(tab, limits, (core, left) => core.releases(left));
    return tab.show({ seats }, tab.node).seats;
  }

  async status(options) {
    const [{ timeout, signal }, tab] = [this.#read("status", options, TIMED), this.#tab];
    const asked = tab.informed;
    const ask = (late) => tab.call(() => asked.core.usage(), signal, late);
    // The seat that answers for the status may be gone by the second request.
    const usage = clock.within(Math.min(timeout, 1000), () => tab.timedOut(), ask).catch(ignore);
    const status = await timed(tab, { timeout, signal }, (_, left) => asked.core.status(left));
    return { ...tab.show(status, asked), ...(await usage) };
  }

  statuses(options) {
    return this.#tab.statuses(this.#read("statuses", options, "signal").signal);
  }

  [DISPOSE]() {
    return this.leave();
  }

  async leave(options) {
    const draining = this.#tab.drain.beforeLeave(options);
    if (draining) await draining;
    this.#tab.leave();
    await this.#tab.closed;
  }
}

/** Where one seat decides alone, the new ones have to know all keys before the change. So this tab takes them, and waits a while for them. */
async function prepare(tab, size, patience, signal) {
  const status = (timeout) => tab.request((core) => core.status(timeout), signal).catch(ignore);
  if ((await status(patience))?.clusterSize !== 1) return;
  tab.seats.expect(size);
  for (const end = performance.now() + Math.min(COPYING, patience); ; await clock.sleep(LOOK)) {
    const now = await status(end - performance.now());
    const ready = now?.seats.filter((of) => of.seat <= size && (isUp(of) || of.copied >= 100));
    if (now?.clusterSize !== 1 || ready.length > size / 2 || performance.now() >= end) return;
  }
}

class Election extends Handle {
  /** @type {import("./tab.js").Tab} */
  #tab;
  #name;
  /** The offices that this object has won. */
  #offices = [];
  #server;

  constructor(cluster, name) {
    super();
    [this.#tab, this.#name] = [tabOf(cluster), name];
    const campaign = ({ value = null, ttl, signal }) => this.#campaign(value, { ttl, signal }, true);
    const officeOf = (held) => this.#offices.find((office) => office.held === held);
    const requests = (held, signal) => officeOf(held)?.receive((holding) => holding.requests(name), signal) ?? [];
    const ended = (held) => officeOf(held)?.ended ?? AbortSignal.abort();
    // Reading `held.signal` looks at the clock, which a tab that was busy or asleep needs.
    const untilEnded = (held, signal) =>
      checkOnRead(anySignal(signal, held.signal, ended(held)), () => held.signal.aborted);
    const { leaving, drain } = this.#tab;
    this.#server = new Server({ name, leaving, drain, campaign, untilEnded, requests });
    bindMethods(this, true);
  }

  #read(method, options, names) {
    return readCall(this.#tab, method, options, names);
  }

  campaign(value, options) {
    return this.#server.adopt(this.#campaign(value, options));
  }

  serve(handler, options) {
    return this.#server.serve(handler, this.#read("serve", options, "value ttl concurrent onLead work signal"));
  }

  async #campaign(value, options, serves = false) {
    const [item, checked] = [encode(value), this.#read("campaign", options, `steal ${HELD}`)];
    this.#tab.hasCampaigned = true;
    const prepare = (core, timeout) => core.campaign(this.#name, item, timeout, checked.steal ?? false, serves);
    const take = fromCluster(this.#tab, checked, prepare);
    const what = named("leadership of", this.#name);
    const wait = (signal) => hold(this.#tab, take, { ...checked, signal, what, value: item });
    const owner = await this.#tab.drain.acquire(what, checked.signal, wait);
    this.#offices = [...this.#offices.filter((office) => this.#tab.holdings.has(office)), owner];
    return owner?.held;
  }

  async resign(options) {
    warnOfOptions("resign", options);
    await Promise.all(this.#offices.splice(0).map((office) => office.confirmRelease()));
  }

  async leader(options) {
    const limits = this.#read("leader", options, TIMED);
    return timed(this.#tab, limits, (core, left) => core.leader(this.#name, left));
  }

  async call(request, options) {
    const [checked, item, tab] = [this.#read("call", options, `retry ${TIMED}`), encode(request), this.#tab];
    const ask = (timeout) => tab.request((core) => core.callLeader(this.#name, item, timeout), checked.signal);
    return callLeader(ask, checked);
  }

  observe(options) {
    return watch(this.#tab, (core) => core.observe(this.#name), this.#read("observe", options, WATCH));
  }
}
