// Decides which seat a device claims. A wrong choice costs only time: the cluster decides who holds a seat.

/** @import { Status } from "../webrtc.js" */

/** The seats of a full room, and those that it adds to the creator's. */
export const SEATS = 3;
const ADDED = [2, 3];

/** A longer gap between two statuses means that this device was asleep or cut off, in milliseconds. */
const MAX_GAP = 5_000;

/** @type {(status: Status | undefined, seat: number) => Status["seats"][number] | undefined} */
export const waiterFor = (status, seat) => status?.seats.find((of) => of.seat === seat && of.state === "waiting");

/** @type {(status: Status | undefined, store: string | undefined) => number | undefined} */
export const seatOf = (status, store) =>
  status?.seats.find((of) => store && of.store === store && of.state !== "waiting")?.seat;

/**
 * The seat of the node whose status this is. Until it may vote, it reports the seat as empty, but with a store.
 *
 * @param {Status | undefined} status
 */
export const assignedSeat = (status) =>
  status?.seats.find(({ state, store }) => store && (state === "self" || state === "empty"))?.seat;

/** @param {Status | undefined} status Two seats would stop when either device leaves, so a room waits for three. */
export const canGrow = (status) => status?.clusterSize === 1 && ADDED.every((seat) => waiterFor(status, seat));

/** @type {(status: Status, seat: number, store: string | undefined) => boolean} Whether a claim can still succeed. */
export function isWorthClaiming(status, seat, store) {
  const held = seatOf(status, store);
  if (held) return held === seat;
  if (status.clusterSize === 1) return !status.seats.some((of) => of.store === store && of.seat > SEATS);
  return status.seats.some((of) => of.seat === seat && (of.state === "lost" || !of.store));
}

/** @type {(status: Status, store: string | undefined) => boolean} True until another device comes or goes. */
export function staysWithoutSeat(status, store) {
  if (status.clusterSize === 1) return !canGrow(status) && status.seats.some((of) => of.store === store);
  return !seatOf(status, store) && status.seats.every((of) => of.store);
}

export class Vacancies {
  /** @type {Map<string | undefined, number>} Since when each absent store has been seen absent. */
  #absent = new Map();
  #lastSeen = 0;

  /**
   * Records a seat's status, and returns the seat to claim, if any.
   *
   * @param {Status} status
   * @param {number} now
   * @param {(store: string | undefined) => number} delay How long a store may be absent.
   * @param {number} [slack] How much longer the gap may be because replies are slow, in milliseconds.
   * @returns {{ seat: number, replaces?: string } | undefined}
   */
  find(status, now, delay, slack = 0) {
    if (now - this.#lastSeen > MAX_GAP + slack) this.#absent.clear();
    this.#lastSeen = now;
    const lost = status.seats.filter(({ state }) => status.quorum && state === "lost");
    this.#absent = new Map(lost.map(({ store }) => [store, this.#absent.get(store) ?? now]));
    if (!status.quorum) return undefined;
    const empty = status.clusterSize === 1 ? ADDED : status.seats.filter((of) => !of.store).map((of) => of.seat);
    const seat = empty.find((number) => !waiterFor(status, number));
    if (seat) return { seat };
    const overdue = lost.find((of) => {
      // Another device's claim gets a head start, so that not every observer copies the data.
      const allowed = delay(of.store) + (waiterFor(status, of.seat) ? MAX_GAP : 0);
      return now - (this.#absent.get(of.store) ?? now) >= allowed;
    });
    return overdue && { seat: overdue.seat, replaces: overdue.store };
  }
}
