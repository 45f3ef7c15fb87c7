// The membership behind `useRoom`. Components share it, and it moves from a room to each one that replaces it.

import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { sleep } from "../common/sleep.js";
import { leave } from "./react.js";

/** @import { RoomState, Rooms, UseRoomOptions } from "../react.js" */
/** @import { Room } from "../webrtc.js" */
/** @typedef {string | object} Name A ticket or link, a room, or an object that stands for a room to be created. */

/** A shorter loss of the quorum is not shown, in milliseconds: there is none while seats move. */
const GRACE = 1_000;

/** The pause after a failure to follow a recovery, in milliseconds. */
const RETRY = 2_000;

/** @type {RoomState} */
export const CONNECTING = { room: undefined, status: "connecting", error: undefined, recover: async () => {} };

/** @type {Set<Visit>} */
const visits = new Set();

export class Visit {
  state = CONNECTING;
  /** @type {Name | undefined} */
  #name;
  #source;
  /** @type {string[]} Those of its rooms so far. */
  #tickets = [];
  /** @type {Set<() => void>} */
  #readers = new Set();
  /** @type {Omit<RoomState, "recover">} */
  #shown = CONNECTING;
  /** The calls of `recover` and `follow` that are under way. */
  #moves = 0;
  #unmounted = new AbortController();
  #hidden = new AbortController();

  /** @param {Name | undefined} name */
  static find(name) {
    /** @param {string} ticket */
    const isNamed = (ticket) => typeof name === "string" && name.includes(ticket);
    return name ? [...visits].find((visit) => visit.#name === name || visit.#tickets.some(isNamed)) : undefined;
  }

  /**
   * @param {Name} name
   * @param {Rooms | Room} source
   * @param {UseRoomOptions} options
   */
  constructor(name, source, options) {
    this.#name = name;
    this.#source = source;
    this.options = options;
    visits.add(this);
    // This runs before the room's own listener, whose departure would look like the application's `leave()`.
    const early = { capture: true, signal: this.#unmounted.signal };
    if (this.#ownsRoom) globalThis.addEventListener?.("pagehide", () => this.#hide(), early);
    this.#run();
  }

  get #ownsRoom() {
    return "join" in this.#source;
  }

  /** @param {Name} name */
  dropName(name) {
    if (this.#name !== name) return;
    this.#name = undefined;
    this.#show({});
  }

  /** @param {() => void} reader */
  subscribe(reader) {
    this.#readers.add(reader);
    return () => {
      this.#readers.delete(reader);
      // React subscribes again at once in StrictMode, and when a component learns the ticket of its new room.
      setTimeout(() => this.#readers.size === 0 && this.#end());
    };
  }

  #end() {
    if (!visits.delete(this)) return;
    this.#unmounted.abort();
    if (this.#ownsRoom && this.state.room) leave(this.state.room);
  }

  #hide() {
    if (this.#shown.status === "left" || this.#hidden.signal.aborted) return;
    this.#hidden.abort();
    this.#show(CONNECTING);
    addEventListener("pageshow", () => this.#run(), { once: true, signal: this.#unmounted.signal });
  }

  /** @param {Partial<RoomState>} change */
  #show(change) {
    this.#shown = { ...this.#shown, ...change };
    const status = this.#moves > 0 && this.#shown.room ? "recovering" : this.#shown.status;
    this.state = { ...this.#shown, status, recover: this.#recover };
    for (const reader of [...this.#readers]) reader();
  }

  async #run() {
    this.#hidden = new AbortController();
    const over = anySignal(this.#unmounted.signal, this.#hidden.signal);
    try {
      /** @type {Room | undefined} */
      let room = await this.#open(over);
      while (room && !over.aborted) room = await this.#stayIn(room, over);
      if (!over.aborted) this.#show({ room: undefined, status: "left", error: undefined });
      else if (this.#ownsRoom) await room?.leave();
    } catch (error) {
      if (!over.aborted) this.#show({ room: undefined, status: "failed", error: /** @type {Error} */ (error) });
    }
  }

  /** @param {AbortSignal} over */
  async #open(over) {
    if (!("join" in this.#source)) return this.#source;
    const options = { ...this.options, follow: undefined, signal: anySignal(over, this.options.signal) };
    const ticket = this.#tickets.at(-1) ?? this.#name;
    return typeof ticket === "string" ? this.#source.join(ticket, options) : this.#source.createRoom(Object(options));
  }

  /** @type {(room: Room, over: AbortSignal) => Promise<Room | undefined>} Resolves to the next room, if any. */
  async #stayIn(room, over) {
    this.#tickets.push(room.ticket);
    this.#show({ room, status: "connecting", error: undefined });
    this.#showQuorum(room, over).catch(ignore);
    let isClosed = false;
    const closed = room.closed.finally(() => (isClosed = true));
    // An own room is watched until it closes, because a recovery may yet yield a room that has to be left too.
    for await (const successor of room.successors({ signal: this.#ownsRoom ? undefined : over })) {
      this.#show({});
      while (this.options.follow !== false && room.successor === successor && !isClosed && !over.aborted) {
        const next = await this.#move(room, () => room.follow());
        if (next) return next;
        await Promise.race([sleep(RETRY), closed]);
      }
    }
    // If `recover` or `follow` has closed the room, this resolves to its result, whoever called it.
    return room.follow().catch(async () => {
      const reason = await closed;
      if (reason.code !== "Closed") throw reason;
      return undefined;
    });
  }

  /** @type {(room: Room, signal: AbortSignal) => Promise<void>} */
  async #showQuorum(room, signal) {
    /** @param {RoomState["status"]} status */
    const show = (status) => this.#shown.room === room && this.#shown.status !== status && this.#show({ status });
    let hadQuorum, timer;
    try {
      for await (const { quorum } of room.statuses({ signal })) {
        if (quorum === hadQuorum) continue;
        hadQuorum = quorum;
        clearTimeout(timer);
        if (quorum) show("ready");
        else timer = setTimeout(() => show("noQuorum"), GRACE);
      }
    } finally {
      clearTimeout(timer);
    }
  }

  #recover = async () => {
    const { room } = this.#shown;
    if (room) await this.#move(room, () => room.recover({ announce: true }));
  };

  /** @type {(room: Room, move: () => Promise<Room>) => Promise<Room | undefined>} */
  async #move(room, move) {
    this.#moves += 1;
    this.#show({ error: undefined });
    /** @type {Partial<RoomState>} */
    let outcome = { status: "connecting" };
    try {
      return await move();
    } catch (error) {
      outcome = { error: /** @type {Error} */ (error) };
      return undefined;
    } finally {
      this.#moves -= 1;
      this.#show(this.#shown.room === room ? outcome : {});
    }
  }
}
