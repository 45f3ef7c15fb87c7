// Configures the transports of a tab's nodes, and merges what they report.

import { randomHex } from "../browser/channel.js";
import { decode } from "../common/decode.js";
import { ignore } from "../common/errors.js";
import { iceSetup } from "./ice.js";

/** @import { Network, Peer, Signalling, Status } from "../webrtc.js" */
/** @typedef {Omit<Network, "peers"> & { refusal?: string, peers: { label: string, direct: boolean }[] }} Report */

/** @type {(bus: Signalling) => Signalling} */
const checked = (bus) => ({
  // A rejection counts as a lost message.
  send: (message, to) => Promise.resolve(bus.send(message, to)).catch(ignore),
  subscribe(receive, id) {
    const unsubscribe = bus.subscribe(receive, id);
    if (typeof unsubscribe !== "function") throw new TypeError("it must return a function that unsubscribes");
    return unsubscribe;
  },
});

/** Ends the label of a tab that has joined with `vote: false`. */
const SPECTATOR = "/spectator";

export class Transports {
  onchange = ignore;
  /** @type {() => boolean | undefined} Whether a full relay must admit this tab, once that is known. */
  holdsSeat = () => undefined;
  #id = randomHex(8);
  #shared;
  #suffix;
  /** @type {Report} */
  #observer = { signalling: "connecting", peers: [] };
  /** @type {Report | undefined} */
  #seat;

  /** @param {import("../webrtc.js").RoomOptions & { secret: Uint8Array, vote?: boolean }} options */
  constructor({ secret, relay, signalling, ...options }) {
    const way = signalling ? { signalling: checked(signalling) } : { relay, role: () => this.#role() };
    this.#shared = { secret, ...iceSetup(options), ...way };
    this.#suffix = options.vote === false ? SPECTATOR : "";
  }

  /** @param {number} [seat] Returns `setup.webrtc` for the node that claims this seat, or for the observer. */
  setup(seat) {
    /** @type {Report} */
    const report = seat ? (this.#seat = { signalling: "connecting", peers: [] }) : this.#observer;
    const onchange = (/** @type {Uint8Array} */ bytes) => {
      Object.assign(report, decode(bytes));
      this.onchange();
    };
    // The nodes of one tab are linked in memory.
    const group = parseInt(this.#id.slice(0, 8), 16);
    return { ...this.#shared, group, label: `${this.#id}/${seat ?? ""}${this.#suffix}`, onchange };
  }

  #role() {
    const holdsSeat = this.holdsSeat();
    if (holdsSeat === undefined) return undefined;
    return holdsSeat ? "seat" : this.#seat ? "spare" : "observer";
  }

  /** The number of other devices' stores in reach: an observer is linked to nothing else. */
  get otherStores() {
    return this.#observer.peers.filter(({ label }) => !label.startsWith(this.#id)).length;
  }

  /** The number of tabs that are linked to this device's store, and will never take a seat. */
  get spectators() {
    return this.#seat?.peers.filter(({ label }) => label.endsWith(SPECTATOR)).length ?? 0;
  }

  get isSeatConnected() {
    return this.#seat?.signalling === "connected";
  }

  /** The observer's report stays as it was when the tab began to leave. */
  get isOffline() {
    return (this.#seat ?? this.#observer).signalling === "unreachable";
  }

  seatEnded() {
    this.#seat = undefined;
  }

  /** @type {(status?: Status) => Network} */
  view(status) {
    /** @type {Map<string, Peer>} */
    const peers = new Map();
    for (const { label, direct } of [...this.#observer.peers, ...(this.#seat?.peers ?? [])]) {
      const [id = "", claim] = label.split("/");
      const known = peers.get(id);
      const held = status?.seats.find(({ seat, state }) => seat === Number(claim) && state === "connected");
      peers.set(id, { id, direct: direct && known?.direct !== false, seat: held?.seat ?? known?.seat });
    }
    peers.delete(this.#id);
    const { signalling, reason, refusal } = this.#seat?.reason ? this.#seat : this.#observer;
    return { signalling, reason: reason ?? refusal, peers: [...peers.values()] };
  }
}
