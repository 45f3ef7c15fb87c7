// Another number of seats, and another store for a seat.

import { $, el, setText, strong } from "./dom.js";
import { log, showError } from "./timeline.js";

export class ChangeSeats {
  #cluster = null;
  #size = 0;

  constructor() {
    $("resize-form").addEventListener("submit", (event) => {
      event.preventDefault();
      const size = $("resize-to").valueAsNumber;
      this.#change("Change the number of seats", (cluster) => cluster.resize(size), ["There are ", strong(`${size}`), " seats"]);
    });
    $("replace-form").addEventListener("submit", (event) => {
      event.preventDefault();
      const [seat, waiting] = [Number($("replace-seat").value), Number($("replace-with").value) || undefined];
      const gets = waiting ? ` goes to the spare for seat ${waiting}` : " is waiting for a new store";
      this.#change("Replace a store", (cluster) => cluster.replace(seat, { with: waiting }), ["Seat ", strong(`${seat}`), gets]);
    });
  }

  attach(cluster) {
    this.#cluster = cluster;
  }

  show({ clusterSize, seats }) {
    this.#showWaiting(seats.filter(({ state }) => state === "waiting"));
    const menu = $("replace-seat");
    if (menu.length === clusterSize && document.activeElement === menu) return;
    // A number that was typed stays until the cluster has another size.
    if (this.#size !== clusterSize) $("resize-to").value = this.#size = clusterSize;
    const before = menu.value;
    const held = seats.slice(0, clusterSize).map(({ seat, state }) => el("option", { value: seat }, `${seat}, ${state}`));
    menu.replaceChildren(...held);
    if (before) menu.value = before;
  }

  /** Nodes that wait for a seat can get that of a lost store. */
  #showWaiting(waiting) {
    const menu = $("replace-with");
    if (menu.length === waiting.length + 1) return;
    const nodes = waiting.map(({ seat }) => el("option", { value: seat }, `the spare for seat ${seat}`));
    menu.replaceChildren(el("option", { value: "" }, "the next node"), ...nodes);
    $("replace-with-label").hidden = waiting.length === 0;
  }

  async #change(doing, change, done) {
    const [form, outcome] = [$("change-seats"), $("change-outcome")];
    if (!this.#cluster || form.ariaBusy === "true") return;
    form.ariaBusy = "true";
    setText(outcome, "Changing …");
    try {
      await change(this.#cluster);
      log("cluster", ...done);
      setText(outcome, "Done");
    } catch (error) {
      showError(doing, error);
      setText(outcome, error.message);
    }
    form.ariaBusy = "false";
  }
}
