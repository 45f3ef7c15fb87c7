// One node: the WebAssembly's, with its ports.

import { iterate, settle } from "./calls.js";
import { clock } from "./clock.js";
import { NEWER } from "./database.js";
import { decode } from "./decode.js";
import { enter, watchEnds } from "./ended.js";
import { PaxosError, closed, ignore } from "./errors.js";
import { Files } from "./files.js";
import { IndexedDb } from "./indexed_db.js";
import { Links } from "./links.js";
import { nextTurn } from "./waiting.js";

/** A store that lasts until its node ends. The node has all of it in memory anyway. */
class Memory {
  isLoaded = true;
  open = async () => 1;
  read = async () => [];
  // As with a disk, inputs that come meanwhile share the next batch.
  write = nextTurn;
  close() {}
}

function diskFor({ name, memory, data, wasm, tabs }, seat, retry) {
  if (!seat || memory) return new Memory();
  if (data !== undefined) return new Files(data, wasm.checksum);
  // Among tabs, `seats.js` restarts the node instead of reconnecting.
  return new IndexedDb(name, seat, wasm.checksum, { retry, reconnects: !tabs });
}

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
    const node = new Node(seat, diskFor(plan, seat, tab.retry), tabs ? await Links.open(name, Boolean(seat)) : undefined);
    // Among tabs the seats say how many there are. A seat beyond that number is one that the cluster got later, or is to get.
    const setup = { ...plan.setup, seat, clusterSize: seat || !tabs ? plan.size : undefined, spare: plan.isSpare || seat > plan.size };
    try {
      node.core = await settle(() => wasm.start(name, setup, entropy, node.#links, node.#disk, clock));
      // A page that is left has released the seat, and must not open its store.
      unwanted.forEach((signal) => signal.throwIfAborted());
    } catch (error) {
      node.core?.free();
      node.#links?.leave();
      throw error;
    }
    if (tabs && seat) watchEnds(name, node.#links, node.#stop.signal);
    if (!seat) node.incarnation = decode(wasm.incarnation(entropy));
    if (tabs && !seat) enter(name, node.incarnation, node.#links);
    node.ended = node.#run(() => tab.changed());
    return node;
  }

  constructor(seat, disk, links) {
    this.seat = seat;
    [this.#disk, this.#links] = [disk, links];
  }

  get hasEnded() {
    return this.#stop.signal.aborted;
  }

  /** The name of the Web Lock that it holds among tabs. */
  get lockName() {
    return this.#links?.lockName;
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

  /** Stops it where it is, as if its tab had crashed. */
  stop(reason = closed()) {
    this.#stop.abort(this.#reason ?? reason);
    // The page may stand still before anything else is done, and must not hold a transaction open then.
    this.#disk.close();
  }

  async #run(onchange) {
    const over = this.#stop.signal;
    this.#disk.onend = (why) => this.stop(new PaxosError("Storage", `storage failed: ${why}`));
    const running = settle(() => this.core.run(), over);
    settle(() => this.core.refused(), over).catch((error) => over.aborted || this.leave(error));
    this.#followStatus(onchange);
    const reason = await running.then(() => this.#reason ?? closed(), (error) => error);
    this.storeEnd = this.#disk.database?.end;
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
