// The handle of a room. `webrtc.d.ts` documents it.

import { clock } from "../common/clock.js";
import { drainTime } from "../common/drain.js";
import { PaxosError, invalid } from "../common/errors.js";
import { seatNumber } from "../common/options.js";
import { anySignal } from "../common/signals.js";
import { readCall } from "../member/call_options.js";
import { follow } from "../member/calls.js";
import { Cluster } from "../member/cluster.js";
import { isUp } from "../member/seats.js";
import { Presence, broadcast } from "./presence.js";
import { Registration } from "./registration.js";

const WAYS_OUT = [
  "The room continues when a majority of the devices with seats have it open",
  "Those that left early may have passed their seats to those that stayed, so ask the last to leave to open it",
  "If they are gone for good, call recover({ announce: true }) to continue from the copies in reach, or start again " +
    "with createRoom and share the new ticket",
  "To keep seats from moving in future, give every device handOver: false, and replaceAfter: false or a long time",
].join(". ");

/** @type {(network: import("../webrtc.js").Network) => string} What to do without a quorum. */
export function adviceFor({ reason, peers }) {
  const cause = reason ? `Devices cannot connect: ${reason}. ` : peers.length > 0 ? "" : "No other device is linked. ";
  return cause + WAYS_OUT;
}

export class Room extends Cluster {
  #tab;
  #ticket;
  #transports;
  #registration;
  #presence;
  #memberId;
  #succession;
  #moves;
  /** @type {Promise<Room> | undefined} */
  #moving;
  /** @type {Room | undefined} */
  #movedTo;

  /**
   * @param {import("./stay.js").Stay} stay
   * @param {Record<"recover" | "follow", (options: unknown) => Promise<Room>>} moves
   */
  constructor({ tab, ticket, transports, identity, succession, recovered }, moves) {
    super(tab);
    this.#tab = tab;
    this.#ticket = ticket.text;
    this.#transports = transports;
    this.#registration = new Registration(this, tab.leaving, identity.id);
    this.#presence = new Presence(this, this.#registration);
    this.#memberId = identity.id;
    this.#succession = succession;
    this.#moves = moves;
    if (recovered) this.recovered = recovered;
  }

  get ticket() {
    return this.#ticket;
  }

  get memberId() {
    return this.#memberId;
  }

  get successor() {
    return this.#succession.successor?.view;
  }

  /** @param {unknown} options */
  successors(options) {
    const [{ changes, leaving }, { signal }] = [this.#tab, readCall(this.#tab, "successors", options, "signal")];
    this.#succession.start();
    const current = () => {
      const value = leaving.aborted ? undefined : this.successor;
      return { value, version: value, isLast: leaving.aborted };
    };
    return follow(changes, current, signal);
  }

  get presence() {
    return this.#presence;
  }

  /** @type {(value: unknown, options: unknown) => Promise<number>} */
  broadcast(value, options) {
    return broadcast(this, value, options);
  }

  /** @param {unknown} options */
  messages(options) {
    const messages = super.messages(options);
    this.#registration.start();
    return messages;
  }

  get #seating() {
    return /** @type {import("./seating.js").Seating} */ (/** @type {unknown} */ (this.#tab.spare));
  }

  get hasStore() {
    return this.#seating.hasStore;
  }

  get network() {
    const view = this.#transports.view(this.#tab.status);
    return this.#tab.hasEnded ? { ...view, peers: [] } : view;
  }

  /** @param {unknown} options */
  networks(options) {
    const current = () => ({ value: this.network, version: JSON.stringify(this.network), isLast: this.#tab.hasEnded });
    return follow(this.#tab.changes, current, readCall(this.#tab, "networks", options, "signal").signal);
  }

  /** @type {(seat: unknown, options: unknown) => Promise<void>} */
  async replace(given, options) {
    const [seat, tab] = [seatNumber(given, "seat"), this.#tab];
    const { timeout, signal } = readCall(tab, "replace", options, "timeout signal");
    /** @param {AbortSignal} late */
    const run = (late) => this.#replace(seat, anySignal(late, tab.leaving, signal));
    return clock.within(timeout, () => tab.timedOut(), run).catch(tab.fail);
  }

  /** @type {(seat: number, signal: AbortSignal) => Promise<void>} */
  async #replace(seat, signal) {
    const { quorum, seats, clusterSize } = await this.status({ timeout: Infinity, signal });
    const holder = seats[seat - 1];
    if (seat > clusterSize) throw invalid(`there is no seat ${seat} in this room, which has ${clusterSize}`);
    if (!quorum) throw new PaxosError("NoQuorum", `cannot replace seat ${seat} without a quorum`);
    if (isUp(holder)) throw invalid(`cannot replace seat ${seat}: its device is connected`);
    if (this.hasStore && !this.#seating.seat) await this.#seating.take(holder, signal);
    else if (holder.store) await super.replace(seat, { timeout: Infinity, signal });
  }

  /** @param {unknown} [options] */
  async leave(options) {
    // A call that is refused changes nothing.
    drainTime(options);
    this.#seating.handsOver = true;
    return super.leave(options);
  }

  /** @param {unknown} options */
  recover(options) {
    return this.#move(() => this.#moves.recover(options));
  }

  /** @param {unknown} options */
  async follow(options) {
    return this.#movedTo ?? this.#move(() => this.#moves.follow(options));
  }

  /** @param {() => Promise<Room>} start */
  #move(start) {
    // A second click must not start a second room.
    this.#moving ??= start()
      .then((next) => (this.#movedTo = next))
      .finally(() => (this.#moving = undefined));
    return this.#moving.catch(this.#tab.fail);
  }

  async resize() {
    throw invalid("a room cannot be resized: it grows from one seat to three when the third device joins");
  }
}
