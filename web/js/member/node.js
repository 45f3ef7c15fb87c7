// One node: the WebAssembly's, with its ports.

import { NEWER } from "../browser/database.js";
import { enter, watchEnds } from "../browser/ended.js";
import { Links } from "../browser/links.js";
import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { PaxosError, closed, ignore, messageOf, refused } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";
import { defaultQuota, diskCapacity } from "../storage/quota.js";
import { storageFor } from "../storage/stores.js";
import { iterate, settle } from "./calls.js";
import { LinkPort } from "./link_port.js";
import { StorePort } from "./store_port.js";

export class Node {
  /** @type {import("../glue.js").Node} */
  core;
  /** The state of the cluster as this node sees it, once its store is open. */
  status;
  /** The name of a node without a seat, in the form of a session's id. */
  incarnation;
  /** Resolves when it has ended, and its store is closed, to the reason. */
  ended;
  /** Why the browser has closed its store, if it has: see `database.js`. */
  storeEnd;
  /** The name of the Web Lock that it holds among tabs. */
  lockName;
  /** @type {Links | undefined} Its links among tabs. */
  tabLinks;
  /** @type {Promise<unknown> | undefined} Resolves once later seats can find out that it has ended. */
  entered;

  #disk;
  #links;
  #stop = new AbortController();
  /** Why it leaves, once it does. */
  #reason;

  /**
   * Starts a node, in a seat or without one, unless one of the signals `unwanted` is aborted before. The tab is notified when its status has changed, and when it
   * has ended.
   */
  static async start(tab, seat, unwanted) {
    const { plan } = tab;
    const { wasm, name, tabs } = plan;
    const entropy = crypto.getRandomValues(new Uint8Array(32));
    const node = new Node(name, seat, plan.store ?? storageFor(tab, seat));
    // Among tabs the seats say how many there are. A seat beyond that number is one that the cluster got later, or is to get.
    const setup = { seat, clusterSize: seat || !tabs ? plan.size : undefined, spare: plan.isSpare || seat > plan.size, ...plan.setup };
    // `firstSeatFounds` makes seat 1 a founder, so a joiner there has to wait for the cluster.
    if (plan.isJoiner && seat === 1) setup.spare = true;
    try {
      if (seat && !setup.quota) node.#disk.quota = await unlessAborted(defaultQuota(plan), ...unwanted);
      if (seat && plan.data) Object.assign(node.#disk, await diskCapacity(plan.data, plan.spaceIn));
      if (plan.ownsData) node.#disk.isExclusive = true;
      if (tabs || plan.links) await node.#startLinks(plan, unwanted);
      node.core = await settle(() => wasm.start(name, setup, entropy, node.#links, node.#disk, clock));
      // A page that is left has released the seat, and must not open its store.
      [...unwanted, node.#stop.signal].forEach((signal) => signal.throwIfAborted());
    } catch (error) {
      node.core?.free();
      node.#links?.leave();
      throw error;
    }
    if (tabs && seat) watchEnds(name, node.#links, node.#stop.signal);
    if (!seat) node.incarnation = decode(wasm.incarnation(entropy));
    if (tabs && !seat) node.entered = enter(name, node.incarnation, node.lockName, tab.retry, node.#stop.signal);
    node.ended = node.#run(() => tab.changed());
    return node;
  }

  constructor(cluster, seat, storage) {
    this.seat = seat;
    const fail = (error) => this.stop(new PaxosError("Storage", `storage failed: ${messageOf(error)}`, error));
    this.#disk = new StorePort(storage, { cluster, seat, fail });
  }

  /** Runs the `links` hook: the application's, or that of tabs. */
  async #startLinks({ name, links = Links.open, tabs }, unwanted) {
    const { connect, signal } = (this.#links = new LinkPort());
    const fail = (error) =>
      this.stop(error instanceof PaxosError ? error : refused(`the links failed: ${messageOf(error)}`, error));
    const context = { cluster: name, seat: this.seat, signal, connect, fail };
    const start = async () => links(context);
    const started = await unlessAborted(start().catch(fail), ...unwanted, this.#stop.signal);
    if (tabs) [this.tabLinks, this.lockName] = [started, started.lockName];
  }

  get hasEnded() {
    return this.#stop.signal.aborted;
  }

  /** Why it was stopped, if it was. Its calls fail before `ended` resolves. */
  get stopReason() {
    return this.#stop.signal.reason;
  }

  /** Once it has ended: resolves when its store has released its resources. */
  get storeClosed() {
    return this.#disk.closed;
  }

  /** Whether the browser has not opened its store, or the store is damaged. */
  get isUnopened() {
    return !this.#disk.isLoaded;
  }

  /** Says goodbye. Resolves when the node has ended. */
  leave(reason = closed()) {
    this.#reason ??= reason;
    settle(() => this.core.leave()).catch(ignore);
    return this.ended;
  }

  /** Makes a node that is leaving say goodbye without waiting for pending releases. */
  leaveNow() {
    settle(() => this.core.leaveNow()).catch(ignore);
  }

  /** Stops it where it is, as if its tab had crashed. */
  stop(reason = closed()) {
    this.#stop.abort(this.#reason ?? reason);
    // The page may stand still before anything else is done, and must not hold a transaction open then.
    this.#disk.close();
  }

  async #run(onchange) {
    const over = this.#stop.signal;
    const running = settle(() => this.core.run(), over);
    settle(() => this.core.refused(), over).catch((error) => over.aborted || this.leave(error));
    this.#followStatus(onchange);
    const reason = await running.then(() => this.#reason ?? closed(), (error) => error);
    if (reason.code === "Storage") reason.cause ??= this.#disk.failure;
    this.storeEnd = this.#disk.store?.database?.end;
    this.stop();
    this.#links?.leave();
    onchange();
    return this.storeEnd === NEWER ? new PaxosError("Outdated", reason.message) : reason;
  }

  async #followStatus(onchange) {
    for await (const status of iterate(() => this.core.statuses())) {
      this.status = status;
      onchange();
    }
  }
}
