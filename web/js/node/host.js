// An instance's network and disk, for `src/instance/`. It takes the place of a spare in `member/tab.js`: the node for
// calls has no seat, and this runs the node with the store beside it.

import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { ignore, messageOf } from "../common/errors.js";
import { settle, toError } from "../member/calls.js";
import { Node } from "../member/node.js";
import { bindGiven, bindListed, bindPrivate } from "./binding.js";
import { openData } from "./data.js";
import { Instance } from "./glue.js";
import { lookup } from "./lookup.js";
import { privateHost } from "./private.js";
import { Server } from "./server.js";
import { defaultToTls } from "./tls/tls.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Tls } from "./tls/tls.js" */
/** @typedef {import("../node.js").InstanceOptions & { peers: string[], clusterSize: number }} Options */

/** The default of the core's `max_frame`, and what encryption may add to a frame, in bytes. */
const [FRAME, OVERHEAD] = [4 << 20, 64 << 10];

/** How often the node is checked for being a copy, in milliseconds. It may stay up for long to notify the seats. */
const COPY_INTERVAL = 1000;

/** How often the TLS files are read, in milliseconds. */
const TLS_INTERVAL = 1000;

/** For `/readyz`, between the loss of a quorum and the core's report of the cause. */
const QUORUM = "a quorum: start the missing instances";

const OBSERVER_CANNOT_RESTORE =
  "this instance has none of the addresses in `peers`, so it does not restore its backup: " +
  "give `restoreFrom` to the listed instances";

/** @param {Node} node */
const coreOf = (node) => /** @type {import("./glue.js").Node} */ (/** @type {unknown} */ (node.core));

/** In bytes. Reading it takes a file descriptor, and there may be none. */
function residentMemory() {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 0;
  }
}

export class Host {
  /** @type {Node[]} The node with the store, while it runs. */
  nodes = [];
  /** @type {number | undefined} */
  seat;
  isReady = false;
  /** @type {string | undefined} */
  waitsFor;

  #plan;
  #options;
  /** @type {string[]} */
  #peers;
  /** The host of a private instance, whose only peer is its own address. */
  #privateHost;
  /** @type {Instance | undefined} */
  #made;
  #server;
  #tls;
  /** @type {Tab | undefined} */
  #tab;
  /** @type {import("./data.js").Data | undefined} Its directory, or the memory that stands for one. */
  #data;
  /** @type {Uint8Array | undefined} The record that `prepare` has found, until the core takes it. */
  #record;
  /** @type {import("./backup/read.js").Backup | undefined} */
  #backup;
  /** Whether `/readyz` needs only a quorum. */
  #hasJoined = false;
  /** @type {unknown} Why the node with the store has ended last, or could not start. */
  #failure;

  /**
   * @param {any} plan
   * @param {Options} options
   * @param {Tls | undefined} tls
   */
  constructor(plan, options, tls) {
    this.#tls = tls;
    this.#plan = plan;
    this.#options = options;
    this.#peers = options.peers.flatMap((text) => text.split(/[\s,]/)).filter(Boolean);
    this.#privateHost = privateHost(this.#peers, options);
    const routes = {
      upgrade: (/** @type {string} */ path) => this.#upgrade(path),
      get: (/** @type {string} */ path) => this.#probe(path),
      moved: () => this.#advertise(),
    };
    const { maxKey = 0, maxValue = 0 } = plan.setup;
    this.#server = new Server(routes, Math.max(FRAME, maxKey + maxValue) + OVERHEAD, tls);
  }

  /** It is made on first use, because a private instance has to listen before it knows its peer. */
  get #instance() {
    const { clusterSize, elastic, noBootstrap } = this.#options;
    try {
      const setup = { ...this.#plan.setup, elastic, noBootstrap };
      const peers = this.#tls ? this.#peers.map(defaultToTls) : this.#peers;
      return (this.#made ??= new Instance(peers, clusterSize, setup, clock));
    } catch (thrown) {
      throw toError(thrown);
    }
  }

  get address() {
    return this.#server.address || undefined;
  }

  /** The node that knows the cluster best, if it is not the one for calls. */
  get first() {
    return this.seat ? this.nodes[0] : undefined;
  }

  /** Gets an address and a directory if it can, so that `join` reports their errors. */
  async prepare() {
    if (!(await this.#listen())) {
      if (this.#options.restoreFrom && !this.#tab) this.warn(OBSERVER_CANNOT_RESTORE);
      return;
    }
    ({ data: this.#data, record: this.#record, backup: this.#backup } = await openData(this.#plan, this.#options));
  }

  /** Returns whether it has found an address. */
  async #listen() {
    const [{ listen }, hasSecret] = [this.#options, Boolean(this.#plan.setup.secret)];
    if (this.#privateHost) {
      await bindPrivate(this.#server, this.#privateHost);
      this.#peers = [this.#server.address];
    }
    const peers = /** @type {import("./binding.js").Peers} */ (decode(this.#instance.peers()));
    this.#server.listed = peers.listed;
    if (this.#tls) this.#tls.sharedName = peers.isName ? peers.listed[0]?.host : this.#privateHost;
    if (listen !== undefined) await bindGiven(this.#server, listen, hasSecret);
    return Boolean(this.address) || bindListed(this.#server, peers, hasSecret);
  }

  /** @param {Tab} tab */
  attach(tab) {
    this.#tab = tab;
    return this;
  }

  /** Runs the instance until its tab has left, and its seat is handed over. */
  async hold() {
    const tab = /** @type {Tab} */ (this.#tab);
    const watch = setInterval(() => this.#markIfCopied(), COPY_INTERVAL);
    const renewal = this.#tls && setInterval(() => this.#checkTls(), TLS_INTERVAL);
    try {
      const entropy = crypto.getRandomValues(new Uint8Array(32));
      await settle(() => this.#instance.run(this, coreOf(tab.node).handle(), entropy));
    } catch (error) {
      // A tab keeps its first reason for leaving, so a failed hand-over would go unnoticed.
      if (tab.leaving.aborted) this.warn(`this instance did not leave cleanly: ${messageOf(this.#failure ?? error)}`);
      tab.leave(this.#failure ?? error);
    } finally {
      clearInterval(watch);
      clearInterval(renewal);
      await this.close();
    }
    // Unless a call is waiting, the application would not learn that its instance has failed.
    if (!tab.hasQuit) this.warn(`this instance has stopped: ${messageOf(tab.leaving.reason)}`);
  }

  planRecovery() {
    return this.#instance.planRecovery();
  }

  /** Frees the directory before the port, or the instance that takes the port would make a new directory. */
  async close() {
    await this.#data?.close();
    if (this.address) await this.#server.close();
    this.#server.address = "";
    this.#data = undefined;
  }

  /** @param {string} path */
  #upgrade(path) {
    const node = this.nodes.find(({ hasEnded }) => !hasEnded);
    const taker = path === "/peers/ws" && this.#tab ? this.#instance : path === "/ws" && node && coreOf(node);
    return taker ? (/** @type {object} */ socket) => taker.accept(socket) : undefined;
  }

  /** @type {(path: string) => [number, string] | undefined} */
  #probe(path) {
    if (path === "/healthz") return [200, "ok"];
    if (path !== "/readyz") return undefined;
    const { ready, message } = this.readiness();
    return [ready ? 200 : 503, message];
  }

  /** @returns {import("../node.js").Readiness} */
  readiness() {
    const { quorum = false, seats = [], clusterSize = 0 } = this.#tab?.status ?? {};
    const isUp = (/** @type {{ state: string }} */ { state }) => ["self", "connected"].includes(state);
    const status = `[quorum:${quorum ? "yes" : "no"}] ${seats.filter(isUp).length} of ${clusterSize} seats`;
    if (this.#tab?.leaving.aborted) return { ready: false, message: `${status}: this instance is leaving` };
    if (this.#hasJoined && quorum) return { ready: true, message: status };
    const missing = this.waitsFor ?? (quorum ? "this instance to start" : QUORUM);
    return { ready: false, message: `${status}: waiting for ${missing}` };
  }

  /** As in a native instance, they are those of the node with the store, or else of the node for calls. */
  metrics() {
    const node = this.nodes.find(({ hasEnded }) => !hasEnded) ?? /** @type {Tab} */ (this.#tab).node;
    const { expiry, isValid = true } = this.#tls?.status ?? {};
    return coreOf(node).metrics(residentMemory(), expiry, isValid);
  }

  #advertise() {
    const { announced } = this.#server;
    this.nodes.forEach((node) => coreOf(node).advertise(announced));
  }

  #checkTls() {
    this.#tls?.reload();
    this.#advertise();
    this.#tls?.newWarnings().forEach((warning) => this.warn(warning));
  }

  async #markIfCopied() {
    if (!this.nodes.some((node) => coreOf(node).isCopied())) return;
    await this.#data?.markCopied().catch((error) => this.warn(`do not restart this copy: ${messageOf(error)}`));
  }

  // The core calls the following methods.

  async open() {
    if (!this.#record) await this.prepare().catch((error) => Promise.reject((this.#failure = error)));
    return this.#record;
  }

  /** @param {Uint8Array} record */
  async save(record) {
    await this.#data?.save(record);
  }

  async discardStore() {
    await this.#data?.discardStore();
  }

  async readStore() {
    return this.#data?.readStore();
  }

  /** @param {Uint8Array[]} entries */
  async replaceStore(entries) {
    await this.#data?.replaceStore(entries);
  }

  backupChecksum() {
    return this.#backup?.checksum;
  }

  async readBackup() {
    return this.#backup?.pages().catch((error) => Promise.reject((this.#failure = error)));
  }

  /** @type {(seat: number, size: number | undefined) => Promise<void>} */
  async start(seat, size) {
    const tab = /** @type {Tab} */ (this.#tab);
    const plan = { ...this.#plan, ...this.#data?.plan, size, isSpare: size === undefined };
    this.#failure = undefined;
    try {
      const node = await Node.start({ plan, changed: () => tab.changed() }, seat, []);
      await tab.changes.until(() => node.status || node.hasEnded);
      if (!node.status) throw await node.ended;
      coreOf(node).advertise(this.#server.announced);
      this.nodes = [node];
    } catch (error) {
      throw (this.#failure = error);
    }
  }

  running() {
    return coreOf(/** @type {Node} */ (this.nodes[0])).handle();
  }

  async stop() {
    const node = /** @type {Node} */ (this.nodes[0]);
    const reason = await node.leave();
    if (reason.code === "Storage") this.#failure = reason;
    await node.storeClosed?.catch(ignore);
    await this.#markIfCopied();
    this.nodes = [];
    this.#tab?.changed();
  }

  lookup = lookup;

  /** @type {(seat: number | undefined, isReady: boolean, hasJoined: boolean, waitsFor?: string) => void} */
  show(seat, isReady, hasJoined, waitsFor) {
    Object.assign(this, { seat, isReady, waitsFor });
    this.#hasJoined = hasJoined;
    // This runs on the WebAssembly's stack.
    queueMicrotask(() => this.#tab?.changed());
  }

  /** @param {string} text */
  warn(text) {
    console.warn(`paxoskv: ${text}`);
  }
}
