// A spare: a node that copies all keys, and waits until the cluster gives it a seat. It runs beside the node that calls go to, since it has to
// start anew where it gets another seat than the one that it has waited for.

import { waitForAny } from "../browser/seat_locks.js";
import { onAbort } from "../common/waiting.js";
import { Node } from "./node.js";

/** The seat that a node has, if it has one. */
export const ownSeat = ({ status }) => status?.seats.find(({ state }) => state === "self")?.seat;

/** Whether the roster has a node's store in another seat than the one that it waits for. */
export function isMoved({ status, seat }) {
  const store = status?.seats.find((of) => of.seat === seat && of.state === "waiting")?.store;
  return Boolean(store) && status.seats.some((of) => of.state !== "waiting" && of.store === store);
}

export class Spare {
  /** Its node, while that runs. */
  nodes = [];
  #tab;

  constructor(tab) {
    this.#tab = tab;
  }

  /** Its node, once that has a seat. */
  get first() {
    return this.nodes.find(ownSeat);
  }

  get seat() {
    return this.first && ownSeat(this.first);
  }

  /** Runs the node until the tab leaves. Of several tabs that would open one store, one does, and the others wait. */
  async hold() {
    const { plan, leaving } = this.#tab;
    let lock;
    try {
      if (plan.locksSeats) lock = await waitForAny(plan.name, plan.seats, leaving);
      while (await this.#run(plan.seats[0]));
    } catch (error) {
      this.#tab.leave(error);
    } finally {
      lock?.release();
    }
  }

  /** Runs the node once. Resolves to whether it has to start anew: its store knows in which seat. */
  async #run(seat) {
    const tab = this.#tab;
    const node = await Node.start(tab, seat, [tab.leaving]);
    this.nodes = [node];
    const stop = onAbort([tab.leaving], () => node.leave());
    await tab.changes.until(() => node.hasEnded || isMoved(node));
    const startsAnew = !node.hasEnded;
    const reason = await node.leave();
    await node.storeClosed;
    stop();
    this.nodes = [];
    if (!startsAnew) tab.leave(reason);
    return !tab.leaving.aborted;
  }
}
