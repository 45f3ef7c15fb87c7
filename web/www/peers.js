// The list of members. A presence value holds a member's name and its first seat.

import { each } from "./dom.js";
import { freeName } from "./names.js";
import { showError } from "./timeline.js";

/** A reloaded tab tries the name that it had. */
const REMEMBERED = "paxoskv-name";

/** @typedef {import("../js/webrtc.js").Member<{ name: string, seat: number | null }>} Member */

export class Peers {
  /** @type {string | null} */
  me = null;
  /** @type {Member[]} */
  members = [];
  /** @type {number | null} */
  #seat = null;
  #presence;

  /** @param {import("../js/webrtc.js").Presence} presence */
  constructor(presence) {
    this.#presence = presence;
  }

  get session() {
    return this.members.find(({ isSelf }) => isSelf);
  }

  /** @param {string} session */
  bySession(session) {
    return this.members.find(({ id }) => id === session)?.value.name;
  }

  /** @param {number} seat */
  bySeat(seat) {
    return this.members.find(({ value }) => value.seat === seat)?.value.name;
  }

  withoutSeat() {
    return this.members.flatMap(({ value }) => (value.seat ? [] : value.name)).sort();
  }

  /** @param {number | null} seat */
  setSeat(seat) {
    if (this.#seat === seat) return;
    this.#seat = seat;
    if (this.me) this.#announce();
  }

  /** @type {(signal: AbortSignal, changed: () => void) => Promise<void>} */
  follow(signal, changed) {
    return each(this.#presence.watch({ onQuorum() {} }), signal, (/** @type {Member[]} */ members) => {
      // Any member can set any value.
      this.members = members.filter(({ value }) => typeof value?.name === "string");
      this.#chooseName();
      changed();
    });
  }

  /** Of members that chose the same name at once, the first in the list keeps it. */
  #chooseName() {
    const wanted = this.me ?? sessionStorage.getItem(REMEMBERED);
    const isTaken = this.members.find(({ value }) => value.name === wanted)?.isSelf === false;
    if (this.me && !isTaken) return;
    this.me = wanted && !isTaken ? wanted : freeName(this.members.map(({ value }) => value.name));
    sessionStorage.setItem(REMEMBERED, this.me);
    this.#announce();
  }

  #announce() {
    this.#presence
      .set({ name: this.me, seat: this.#seat })
      .catch((error) => error.code === "Closed" || showError("Register the name", error));
  }
}
