// The list of members. A presence value holds a member's name, its hue and its first seat.

import { each } from "./dom.js";
import { freeHues, freeName, recordHues, sharedHue } from "./names.js";
import { showError } from "./timeline.js";

/** A reloaded tab tries the name that it had. */
const REMEMBERED = "paxoskv-name";

/** @typedef {import("../js/webrtc.js").Member<{ name: string, hue?: number, seat: number | null }>} Member */

export class Peers {
  /** @type {string | null} */
  me = null;
  /** @type {Member[]} */
  members = [];
  /** @type {number | null} */
  #seat = null;
  /** @type {number | undefined} */
  #hue;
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
      const [name, hue] = [this.me, this.#hue];
      this.#chooseName();
      this.#chooseHue();
      if (this.me !== name || this.#hue !== hue) this.#announce();
      recordHues(this.members.map(({ value }) => value));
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
  }

  /** The first in the list keeps a contested hue. Members share one only while none is free. */
  #chooseHue() {
    const taken = this.members.map(({ value }) => value.hue);
    const free = freeHues(taken);
    this.#hue ??= free[0] ?? sharedHue(taken.length);
    // Members that must give way pick different hues, by their order in the list.
    const losers = this.members.filter(({ value }, at) => taken.indexOf(value.hue) < at);
    const rank = losers.findIndex(({ value, isSelf }) => isSelf && value.hue === this.#hue);
    this.#hue = free[rank] ?? this.#hue;
  }

  #announce() {
    this.#presence
      .set({ name: this.me, hue: this.#hue, seat: this.#seat })
      .catch((error) => error.code === "Closed" || showError("Register the name", error));
  }
}
