// The node that a tab runs beside its observer, while it has the device's store.

import { CLOSED } from "../browser/database.js";
import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { onAbort } from "../common/waiting.js";
import { removals } from "../member/calls.js";
import { Node } from "../member/node.js";
import { deviceStore, emptyStore } from "./store.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Transports } from "./network.js" */

/** The pause after a node has failed, in milliseconds. */
const RETRY = 1_000;

/** How long a tab that leaves waits for its store, in milliseconds. A blocked deletion keeps it from opening. */
const OPENING = 10_000;

/**
 * With an `autoReplace`, a spare whose seat has gone to another store keeps running until `core/src/room` moves it.
 * Seats compare their values, and warn of a difference.
 */
const AUTO_REPLACE = 24 * 60 * 60 * 1000;

export class StoreNode {
  /** @type {Node | undefined} */
  node;
  /** Whether the node runs on the store and has links. */
  isLinked = false;
  /** Whether to set `removed`. When a room shrinks, its other copies are emptied at the same time. */
  keepsRemoved = false;
  /** @type {Uint8Array[] | undefined} The entries of the store before it was last emptied. */
  removed;

  #tab;
  #transports;
  #signal;
  #unlisten = ignore;

  /**
   * @param {Tab} tab
   * @param {Transports} transports
   * @param {AbortSignal} signal Ends the tab's turn with the store.
   */
  constructor(tab, transports, signal) {
    this.#tab = tab;
    this.#transports = transports;
    this.#signal = signal;
  }

  /** @type {(seat: number, setup?: object) => Promise<void>} */
  start(seat, setup) {
    const linked = { webrtc: this.#transports.setup(seat), autoReplace: AUTO_REPLACE, ...setup };
    return this.#start(seat, linked, this.#tab.plan.links);
  }

  bootstrap() {
    return this.start(1, { spare: false, clusterSize: 1 });
  }

  /** Any store opens for seat 1, and the creator's for no other. */
  inspect() {
    return this.#start(1, { webrtc: undefined });
  }

  observe() {
    return this.#start(undefined, {});
  }

  /** @type {(seat: number | undefined, setup: object, links?: unknown) => Promise<void>} */
  async #start(seat, setup, links) {
    const tab = this.#tab;
    // After a clearing, this page's Web Lock excludes no newer page, and an opening would take that page's store.
    if (tab.hasJoined) await tab.siteData?.check();
    this.#signal.throwIfAborted();
    const plan = { ...tab.plan, links, store: seat && deviceStore(tab), setup: { ...tab.plan.setup, ...setup } };
    const node = await Node.start({ plan, changed: () => tab.changed() }, seat, [this.#signal]);
    this.node = node;
    this.#unlisten = onAbort([this.#signal], () => (tab.leaving.aborted ? node.leave() : node.stop()));
    const isOpen = () => node.status || node.hasEnded;
    await tab.changes.until(() => isOpen() || tab.leaving.aborted);
    const giveUp = () => (node.stop(), tab.leaving.reason);
    await clock.within(OPENING, giveUp, (/** @type {AbortSignal} */ late) => tab.changes.until(isOpen, late));
    this.isLinked = Boolean(links);
    tab.changed();
  }

  /** Ends the node, if there is one. Rejects if there is no point in starting another. */
  async stop() {
    const { node } = this;
    if (!node) return;
    const reason = await node.leave();
    await node.storeClosed;
    this.#unlisten();
    [this.node, this.isLinked] = [undefined, false];
    this.#transports.seatEnded();
    this.#tab.changed();
    this.#signal.throwIfAborted();
    if (reason.code === "Closed") return;
    if (removals.has(reason)) {
      const entries = await emptyStore(this.#tab);
      if (this.keepsRemoved) this.removed = entries;
      return;
    }
    // This also gives the browser time to report that another tab has taken the store, or that the data was cleared.
    await clock.sleep(RETRY, this.#signal);
    this.#signal.throwIfAborted();
    // Safari closes databases while the device sleeps. A tab that is leaving can no longer tell that from a clearing.
    const mayReopen = node.storeEnd === CLOSED && !this.#tab.leaving.aborted;
    if (reason.code !== "Refused" && !mayReopen) throw reason;
  }
}
