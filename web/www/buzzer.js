// The shared buzzer: one mutable key with the round and its winner.
//
// A press swaps the version that the player saw. So one press wins, and a delayed one cannot win a later round.

import { drawBuzzerKey } from "./buzzer_key.js";
import { BUZZER_BUCKET } from "./config.js";
import { $, each, el, isUsable, setText, setUsable } from "./dom.js";
import { hue } from "./names.js";
import { showError } from "./timeline.js";

/** @import { Cluster, State } from "../js/webrtc.js" */
/** @import { Peers } from "./peers.js" */

const KEY = "round";
const IN_BUCKET = { bucket: BUZZER_BUCKET };

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ ($(id));

export class Buzzer {
  /** @type {Cluster | undefined} */
  #cluster;
  /** @type {State | undefined} */
  #state;
  /** @type {State | undefined} The state that this member is trying to replace. */
  #pressed;
  /** @type {Peers | null} */
  #peers = null;
  #hasQuorum = true;
  #onChange;

  /** @param {() => void} onChange Called when the key has changed. */
  constructor(onChange) {
    this.#onChange = onChange;
    /** @type {(id: string, next: () => object) => void} */
    const onPress = (id, next) => element(id).addEventListener("click", () => isUsable($(id)) && this.#write(next()));
    onPress("buzz", () => ({ round: this.#game.round, winner: this.#peers?.me }));
    onPress("next-round", () => ({ round: this.#game.round + 1 }));
  }

  /** @type {(cluster: Cluster, signal: AbortSignal) => Promise<void>} */
  async follow(cluster, signal) {
    [this.#cluster, this.#state, this.#hasQuorum] = [cluster, undefined, true];
    const onQuorum = (/** @type {boolean} */ hasQuorum) => {
      this.#hasQuorum = hasQuorum;
      this.#draw();
    };
    await each(cluster.watch(KEY, { ...IN_BUCKET, onQuorum }), signal, (/** @type {State} */ state) => {
      this.#state = state;
      drawBuzzerKey(KEY, state);
      this.#onChange();
      this.#draw();
    });
  }

  /** @param {Peers | null} peers `null` while the page is no member. */
  show(peers) {
    this.#peers = peers;
    const members = [...(peers?.members ?? [])].sort((one, other) => one.value.name.localeCompare(other.value.name));
    const chips = members.map(({ value: { name }, isSelf }) => {
      const chip = el("li", { class: "chip" }, isSelf ? `${name} (you)` : name);
      chip.style.setProperty("--hue", hue(name));
      return chip;
    });
    element("players").replaceChildren(...chips);
    setText($("players-count"), members.length ? String(members.length) : "");
    this.#draw();
  }

  /** The console can put any value in the key. */
  get #game() {
    const { round, winner } = Object(this.#state?.value);
    return { round: Number.isSafeInteger(round) ? round : 1, winner: typeof winner === "string" ? winner : "" };
  }

  /** @param {object} value */
  async #write(value) {
    const [cluster, state] = [this.#cluster, this.#state];
    if (!cluster || !state) return;
    this.#pressed = state;
    this.#draw();
    try {
      if (state.vacant) await cluster.put(KEY, value, { ...IN_BUCKET, mutable: true });
      else await cluster.swap(KEY, state, value, IN_BUCKET);
    } catch (error) {
      this.#pressed = undefined;
      this.#draw();
      showError("Press the buzzer", error);
    }
  }

  #draw() {
    const { round, winner } = this.#game;
    const isConnected = Boolean(this.#state && this.#peers?.me);
    const isReady = isConnected && this.#hasQuorum && this.#pressed !== this.#state;
    setUsable($("buzz"), isReady && !winner);
    setUsable($("next-round"), isReady && Boolean(winner));
    setText($("buzz"), winner || "Buzz");
    element("buzz").toggleAttribute("data-won", Boolean(winner));
    element("buzz").style.setProperty("--hue", String(hue(winner)));
    let text = winner ? `${winner} wins round ${round}` : `Round ${round}: ${isReady ? "press first!" : "deciding …"}`;
    if (!isConnected) text = "Connecting …";
    if (!this.#hasQuorum) text = "Waiting for the others";
    setText($("winner"), text);
  }
}
