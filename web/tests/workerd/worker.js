// The Worker of the tests. `POST /ACTION` runs an action with the arguments in the body.

/* global gc */

import { checkLinks, checkStorage } from "../../pkg/testing.js";
import { PaxosError, Seat, join } from "../../pkg/workerd.js";
import { ObjectLinks } from "../../pkg/workerd/links.js";
import { SqliteStore } from "../../pkg/workerd/sqlite.js";
import * as ws from "../../pkg/ws/paxoskv.js";
import { check, fill } from "../releases/data.js";
import { faults, memorySizes, realNow, stackUsed, stubs, tick, watched } from "./instruments.js";

const optionsOf = ({ OPTIONS, SEATS }) => (OPTIONS.objects ? { ...OPTIONS, objects: watched(SEATS) } : OPTIONS);
const sleep = (time) => new Promise((resolve) => setTimeout(resolve, time));
const large = (seed) => new Uint8Array(3_000_000).map((_, at) => (at + seed) % 251);

export class Vote extends Seat {
  #id = crypto.randomUUID();

  constructor(ctx, env) {
    super(ctx, env, env.OPTIONS && { cluster: "default", ...optionsOf(env) });
  }

  async inspect() {
    return { id: this.#id, alarm: await this.ctx.storage.getAlarm(), keys: [...(await this.ctx.storage.list())] };
  }

  sql(query) {
    return [...this.ctx.storage.sql.exec(query)];
  }

  async call(method, ...args) {
    return (await this.cluster())[method](...args);
  }

  async setZeros(key, length) {
    await this.call("set", key, new Uint8Array(length));
  }

  reset() {
    this.ctx.abort("reset");
  }

  /** With `NO_ALARMS`, every alarm is lost. */
  alarm() {
    return this.env.NO_ALARMS ? undefined : super.alarm();
  }

  loseAlarm() {
    return this.ctx.storage.deleteAlarm();
  }

  /** Resolves to whether `status` sets an alarm that was due this many milliseconds ago. */
  async resetsAlarm(overdue) {
    let isSet = false;
    Object.assign(this.ctx.storage, { getAlarm: () => Date.now() - overdue, setAlarm: () => (isSet = true) });
    await this.status();
    return isSet;
  }

  /** The rows that SQL statements have written since the first call, as Cloudflare bills them. */
  rowsWritten() {
    if (this.rows !== undefined) return this.rows;
    const { sql } = this.ctx.storage;
    const exec = sql.exec.bind(sql);
    sql.exec = (...query) => {
      const cursor = exec(...query);
      this.rows += cursor.rowsWritten;
      return cursor;
    };
    return (this.rows = 0);
  }

  async setMany(count, length, letter) {
    await Promise.all(Array.from({ length: count }, (_, at) => this.call("set", `k${at}`, letter.repeat(length))));
  }

  stopAfter(time) {
    return sleep(time).then(() => this.stop());
  }

  holdSync() {
    const { storage } = this.ctx;
    const [sync, held] = [storage.sync.bind(storage), new Promise((release) => (this.release = release))];
    storage.sync = () => held.then(sync);
  }

  releaseSync() {
    this.release();
  }

  async writeEntries(...batches) {
    const store = new SqliteStore(this.ctx.storage);
    await store.open();
    for (const entries of batches) await store.write(entries.map((bytes) => Uint8Array.from(bytes)), false);
  }

  checkStorage() {
    return checkStorage(() => new SqliteStore(this.ctx.storage), { reset: () => this.ctx.storage.deleteAll() });
  }

  /** The checks need both ends in one object, so it dials itself through its binding. */
  checkLinks() {
    const listen = (node) => void (this.listener = new ObjectLinks(node));
    const dial = (node) => void new ObjectLinks(node, { objects: this.env.SEATS }).dial(1, () => {});
    return checkLinks(() => [listen, dial]);
  }

  linkToken() {
    return this.listener ? { token: this.listener.token } : super.linkToken();
  }

  fetch(request) {
    return this.listener?.accept(request) ?? super.fetch(request);
  }
}

const joined = (work) => async (env, ...args) => {
  const cluster = await join("default", optionsOf(env));
  try {
    return await work(cluster, ...args);
  } finally {
    await cluster.leave();
  }
};

const inGlobalScope = join("default", { links() {} }).catch(String);
let arrived = 0;
let cached;

const ACTIONS = {
  object: ({ SEATS }, name, method, ...args) => SEATS.getByName(name)[method](...args),
  call: joined((cluster, method, ...args) => cluster[method](...args)),
  join: (env, options) => join("default", optionsOf({ ...env, OPTIONS: options })),
  inGlobalScope: () => inGlobalScope,
  cached: async (env) => (cached ??= await join("default", optionsOf(env))).put("cached", 1),
  leaveCached: () => Promise.race([cached.leave(), sleep(10_000)]),
  drainCached: () => cached.leave({ drain: 10_000 }),
  followCached: () => cached.statuses().next(),
  fill: joined(fill),
  check: joined(check),
  stackUsed,
  stubs: () => stubs.splice(0),
  fault: (_, name, error) => void faults.set(name, error),
  // A synchronous collection keeps whatever stale pointers on the native stack lead to.
  collect: () => (gc(), gc({ type: "major", execution: "async" }), sleep(50).then(memorySizes)),

  async joinMany(_, count, leaves) {
    for (let done = 0; done < count; done++) {
      const cluster = await join("default", { links() {} });
      if (leaves) await cluster.leave();
    }
    console.warn(`joined ${count} times`);
  },

  /** No request gets to its second put until all have joined. */
  overlap: joined(async (cluster, own, count) => {
    await cluster.put(`own-${own}`, own);
    for (arrived += 1; arrived < count; ) await sleep(50);
    const memory = memorySizes().reduce((sum, size) => sum + size, 0);
    return { ...(await cluster.put("contested", own)), memory };
  }),

  wait: joined((cluster, key) => cluster.put(`waiting-${key}`, 1).then(() => cluster.get(key, { wait: true }))),

  putLarge: joined(async (cluster, seed) => (await cluster.set("large", large(seed))).won),
  hasLarge: joined(async (cluster, seed) => {
    const { value } = await cluster.get("large");
    return crypto.subtle.timingSafeEqual(value, large(seed));
  }),

  lock: joined((cluster) => cluster.lock("door", (held) => held.fencingToken)),
  detach: joined((cluster, ttl) => cluster.lock("door", { ttl }, (held) => (held.detach(), held.fencingToken))),

  /** Resolves to who holds the lock after its holder was told to stop. */
  drain: joined(async (cluster) => {
    const task = async ({ signal }) => {
      cluster.leave({ drain: 600_000 });
      await sleep(50);
      return [signal.reason.code, (await cluster.query()).held.map(({ name }) => name)];
    };
    return (await Promise.all([cluster.lock("door", task), cluster.closed]))[0];
  }),

  /** Computes for longer than its lock's TTL. */
  compute: joined(async (cluster, ttl) => {
    const seen = {};
    const task = async ({ signal }) => {
      const start = performance.now();
      for (const end = realNow() + 2 * ttl; realNow() < end; );
      Object.assign(seen, { elapsed: performance.now() - start, aborted: signal.aborted });
      while (!signal.aborted) await sleep(10);
    };
    return cluster.lock("door", { ttl }, task).catch(({ code }) => ({ ...seen, code }));
  }),

  /** The seats that a member reaches once they are a quorum. */
  async linkedSeats(env, options) {
    const cluster = await join("default", { ...optionsOf(env), ...options });
    for await (const { quorum, seats } of cluster.statuses()) {
      if (quorum) return seats.filter(({ state }) => state === "connected").map(({ seat }) => seat);
    }
  },

  /** Reads a backup only after another call to the seat. */
  async backup({ SEATS }, options, method = "status", ...args) {
    const stream = await SEATS.getByName("seat-1").backup(options);
    await SEATS.getByName("seat-1")[method](...args);
    return new Response(stream);
  },
  cancelBackup: async ({ SEATS }) => (await SEATS.getByName("seat-1").backup()).cancel(),

  /** What a Worker that forwards public requests lets a stranger do. */
  forward: async ({ SEATS }, url, headers) => (await SEATS.getByName("seat-1").fetch(url, { headers })).status,

  wsEntry: (env) => ws.join("default", optionsOf(env)),
};

export default {
  async fetch(request, env) {
    const args = await request.json();
    if (env.FROZEN) tick();
    try {
      const result = await ACTIONS[new URL(request.url).pathname.slice(1)](env, ...args);
      return result instanceof Response ? result : Response.json(result ?? null);
    } catch (error) {
      return new Response(`${error instanceof PaxosError ? error.code : "other"}: ${error.message}`, { status: 500 });
    }
  },
};
