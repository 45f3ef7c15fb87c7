// `join` for the instances of an application in Node, Deno or Bun.

import { isMainThread } from "node:worker_threads";

import { clock } from "../common/clock.js";
import { PaxosError, invalid } from "../common/errors.js";
import { FLAG, read, text } from "../common/options.js";
import { tagOf } from "../common/realms.js";
import { unlessAborted } from "../common/waiting.js";
import { readCall } from "../member/call_options.js";
import { Cluster, tabOf } from "../member/cluster.js";
import { SIZE, makePlan } from "../member/plan.js";
import { start } from "../member/start.js";
import { backup } from "./backup/write.js";
import * as wasm from "./glue.js";
import { Host } from "./host.js";
import { loadWasm } from "./load.js";
import { recover } from "./recovery.js";
import { leaveOnSignal } from "./signals.js";
import { diallerFor } from "./socket.js";
import { Tls } from "./tls/tls.js";

const OPTIONS =
  "peers secret data memory listen clusterSize autoReplace sessionGrace suspendAfter peerTimeout heartbeat maxKey " +
  "maxValue quota tls elastic noBootstrap restoreFrom throwOnLeave leaveOnSignal defaultTimeout timeout signal";

/** In bytes. The store is held in memory, and is read whole at each start. */
const MAX_DEFAULT_QUOTA = 64 << 20;

/** The drain of `leaveOnSignal: true`, in milliseconds. */
const DRAIN = 10_000;

/** @param {unknown} value */
const isText = (value) => typeof value === "string";

const KINDS = {
  elastic: FLAG,
  noBootstrap: FLAG,
  confirm: FLAG,
  peers: {
    expected: "an array of addresses such as app1:7401, or one DNS name and port",
    read: (/** @type {unknown} */ peers) => ([peers].flat().every(isText) ? [peers].flat() : undefined),
  },
  listen: {
    expected: "host:port, such as 0.0.0.0:7401",
    read: (/** @type {unknown} */ address) => (isText(address) ? address : undefined),
  },
  tls: {
    expected: "an object such as { cert, key, ca }, with the paths of PEM files",
    read: (/** @type {unknown} */ tls) => (tagOf(tls) === "Object" ? tls : undefined),
  },
  restoreFrom: {
    expected: "the path of a backup file",
    read: (/** @type {unknown} */ path) => (isText(path) && path ? path : undefined),
  },
  leaveOnSignal: {
    expected: "true, false, or the time for the drain in milliseconds",
    read(/** @type {unknown} */ given) {
      if (typeof given === "boolean") return given && DRAIN;
      return typeof given === "number" && given >= 0 ? given : undefined;
    },
  },
};

class Instance extends Cluster {
  get #host() {
    return /** @type {Host} */ (/** @type {unknown} */ (tabOf(this).spare));
  }

  get address() {
    return this.#host.address;
  }

  /** @param {import("../types/cluster.js").TimedOptions} [options] */
  async ready(options) {
    const [tab, host] = [tabOf(this), this.#host];
    const { timeout, signal } = readCall(tab, "ready", options, "timeout signal");
    const late = () => new PaxosError("Timeout", `timed out waiting for ${host.waitsFor ?? "the cluster"}`);
    const isOver = () => host.isReady || tab.leaving.aborted;
    tab.leaving.throwIfAborted();
    await clock.within(timeout, late, (/** @type {AbortSignal} */ over) => tab.changes.until(isOver, signal, over));
    tab.leaving.throwIfAborted();
  }

  readiness() {
    return this.#host.readiness();
  }

  metrics() {
    return this.#host.metrics();
  }

  /** @type {import("../node.js").Instance["backup"]} */
  async backup(path, options) {
    const tab = tabOf(this);
    return backup(tab, path, options).catch(tab.fail);
  }

  /** @param {import("../node.js").RecoverOptions} [options] */
  async recover(options) {
    const tab = tabOf(this);
    const checked = readCall(tab, "recover", options, "confirm timeout signal", KINDS);
    return recover(tab, this.#host, checked).catch(tab.fail);
  }
}

/** @type {(name: string, given: import("../node.js").InstanceOptions) => Promise<object>} */
export async function join(name, given) {
  text(name, "name");
  const options = readOptions(given);
  const late = () => new PaxosError("Timeout", "timed out while joining: increase options.timeout");
  return clock.within(options.timeout, late, async (/** @type {AbortSignal} */ timeout) => {
    const signals = [options.signal, timeout];
    await unlessAborted(loadWasm(), ...signals);
    const plan = planFor(name, options);
    const tls = options.tls && new Tls(options.tls);
    if (tls) plan.setup.dialler = diallerFor(tls);
    const host = new Host(plan, options, tls);
    try {
      await host.prepare();
      signals.forEach((signal) => signal?.throwIfAborted());
      const makeSpare = (/** @type {import("../member/tab.js").Tab} */ tab) => host.attach(tab);
      const instance = new Instance(await start({ ...plan, isSpare: true, makeSpare }, signals));
      if (typeof options.leaveOnSignal === "number") drainOnSignal(instance, options.leaveOnSignal);
      return instance;
    } catch (error) {
      await host.close();
      throw error;
    }
  });
}

/** @type {(instance: Instance, time: number) => void} */
function drainOnSignal(instance, time) {
  const tab = tabOf(instance);
  const leave = () => (tab.leave(), tab.closed);
  leaveOnSignal({ drain: () => tab.drain.beforeLeave({ drain: time }), leave, closed: tab.closed });
}

/** @param {any} given */
function readOptions(given) {
  const options = { clusterSize: SIZE, ...read("join", given, OPTIONS, KINDS) };
  if (!options.peers) throw invalid(`options.peers: expected ${KINDS.peers.expected}`);
  if (/(^|[\s,])\//.test(options.peers.join())) {
    throw invalid("options.peers: multiaddresses need a native node; list WebSocket addresses, such as app1:7401");
  }
  if (options.memory && options.data !== undefined) throw invalid("options.data: cannot be used with `memory`");
  if (options.data === "") throw invalid("options.data: expected a directory");
  // An environment file with CRLF would otherwise select another directory, and so an empty store.
  if (!options.memory && /\p{Cc}/u.test(options.data ?? process.env.XDG_DATA_HOME ?? "")) {
    throw invalid(`${options.data ? "options.data" : "XDG_DATA_HOME"}: has a control character, such as a line ending`);
  }
  if (typeof options.leaveOnSignal === "number" && !isMainThread) {
    throw invalid("options.leaveOnSignal: a worker gets no signals; have the main thread tell it to leave({ drain })");
  }
  if (given.autoReplace === Infinity) throw invalid("options.autoReplace: expected at most a day, in milliseconds");
  return options;
}

/**
 * The plan of the node for calls. The host adds a seat and a store for the other node.
 *
 * @type {(name: string, options: any) => any}
 */
function planFor(name, options) {
  const { secret, autoReplace, sessionGrace, peerTimeout, heartbeat, maxKey, maxValue, quota, throwOnLeave } = options;
  const suspendAfter = options.suspendAfter ?? (sessionGrace && sessionGrace * 0.75);
  const settings = { secret, autoReplace, sessionGrace, suspendAfter, peerTimeout, heartbeat, maxKey, maxValue, quota };
  const { defaultTimeout } = options;
  const plan = makePlan(wasm, name, { ...settings, throwOnLeave, defaultTimeout, transport: [], seat: [] });
  return { ...plan, dials: true, maxDefaultQuota: MAX_DEFAULT_QUOTA };
}
