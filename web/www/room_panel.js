// The page as a device in a room: it creates or joins the room, and shows its state and invitation.

import { $, each, el, isUsable, setText, setUsable } from "./dom.js";
import { showInvitation } from "./invitation.js";
import * as address from "./room_address.js";
import { CONNECTING, LEAVING, failureNotice, recoveryNotice, relayNotice, roomNotice } from "./room_notices.js";
import { ownSeats } from "./seats.js";
import { showError } from "./timeline.js";

/** How long seats must be missing before the page says so, in milliseconds. Joining and growing cause short gaps. */
const GRACE = 3000;

/** The timeout for taking a seat, in milliseconds. */
const REPLACE_TIMEOUT = 60_000;

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ ($(id));

export class RoomPanel {
  /** Whether the user is ending the membership, which is then no failure. */
  isLeaving = false;
  /** @type {import("../js/webrtc.js").Room | undefined} */
  #room;
  /** @type {number | undefined} */
  #seatToTake;
  /** @type {AbortSignal | undefined} Set while seats are missing, and aborted once that has lasted for `GRACE`. */
  #grace;
  #hadQuorum = true;
  #redraw;

  /** @param {() => void} redraw Called when the connections have changed. */
  constructor(redraw) {
    this.#redraw = redraw;
    adaptPage();
    element("take-seat").addEventListener("click", () => this.#takeSeat());
    element("leave-room").addEventListener("click", () => this.#leave());
    element("recover").addEventListener("click", () => this.#move("recover", "Continue in a new room"));
    element("follow").addEventListener("click", () => this.#move("follow", "Go to the new room"));
    this.#notify(CONNECTING);
  }

  /**
   * @param {typeof import("../js/webrtc.js")} webrtc
   * @param {AbortSignal} signal Aborted when the page leaves the room.
   */
  async enter({ createRoom, join }, signal) {
    this.isLeaving = false;
    const isNew = address.isNewRoom();
    // A page that has recovered a room reloads into it with this notice.
    const recovery = history.state?.recovery ?? "";
    setText($("recovery-notice"), recovery);
    const invites = isNew || Boolean(recovery);
    const options = { persist: false, replaceAfter: address.isManual() ? /** @type {const} */ (false) : undefined };
    const room = await (isNew
      ? createRoom({ ...options, relay: address.relayAddress(), shrink: true })
      : join({ ...options, ticket: address.ticketInAddress() }));
    if (signal.aborted) return room;
    const link = address.invitationLink(room.ticket);
    history.replaceState(null, "", link);
    showInvitation(link);
    const isBesideBuzzer = element("room").offsetTop === element("buzzer").offsetTop;
    element("invitation").toggleAttribute("open", invites || isBesideBuzzer);
    if (invites) element("invite-code").scrollIntoView({ block: "nearest" });
    this.#room = room;
    signal.addEventListener("abort", () => (this.#room = undefined));
    each(room.networks(), signal, this.#redraw).catch((error) => showError("Read the connections", error));
    each(room.successors(), signal, this.#redraw).catch((error) => showError("Look for a new room", error));
    return room;
  }

  /**
   * Adds to each connected seat how this device reaches it. An observer's status calls an absent device's seat empty.
   *
   * @param {import("./status.js").Status} status
   */
  withRoutes(status) {
    const seats = status.seats.slice(0, status.clusterSize).map((seat) => {
      if (this.#room && seat.state === "empty" && !ownSeats(status).length) return { ...seat, state: "lost" };
      const peer = this.#room?.network.peers.find((peer) => peer.seat === seat.seat);
      return peer && seat.state === "connected" ? { ...seat, route: peer.direct ? "direct" : "relayed" } : seat;
    });
    return { ...status, seats };
  }

  describeConnections() {
    const peers = this.#room?.network.peers ?? [];
    const direct = peers.filter((peer) => peer.direct).length;
    if (peers.length === 0) return "No other device is connected.";
    return `Connections: ${direct} direct, ${peers.length - direct} relayed. All are encrypted end to end.`;
  }

  /** @param {import("./status.js").Status} status */
  show(status) {
    if (!this.#room || this.isLeaving) return;
    const notice = roomNotice(status, this.#room);
    // When the room shrinks after an absence, the gap must not look like a lost majority.
    if (this.#hadQuorum && !status.quorum) this.#grace = undefined;
    this.#hadQuorum = status.quorum;
    this.#grace = notice.tone && (this.#grace ?? AbortSignal.timeout(GRACE));
    if (this.#grace && !this.#grace.aborted) this.#grace.addEventListener("abort", this.#redraw);
    else this.#notify(notice);
    setText($("relay-notice"), relayNotice(this.#room.network));
  }

  /** @param {Error} error */
  fail(error) {
    this.#notify(failureNotice(error, address.isNewRoom()));
    // The panels are hidden now.
    element("room").role = "main";
    element("new-room").hidden = !isSecureContext || address.isNewRoom();
    element("room-retry").hidden = !isSecureContext || Object(error).code === "InvalidArgument";
  }

  /** @param {import("./room_notices.js").Notice} notice */
  #notify({ title, text, tone, seatToTake, canRecover, canFollow }) {
    this.#seatToTake = seatToTake;
    element("room-notice").dataset.tone = tone ?? "";
    setText($("room-title"), title);
    setText($("room-text"), text);
    setText($("take-seat"), seatToTake ? `Take seat ${seatToTake}` : "");
    element("take-seat").hidden = !seatToTake;
    element("recover").hidden = !canRecover;
    element("follow").hidden = !canFollow;
    element("new-room").hidden = tone !== "error";
    element("room-retry").hidden = true;
    element("room").role = null;
  }

  /** Navigating away at once would leave no time to hand the seat over. */
  async #leave() {
    this.isLeaving = true;
    this.#notify(LEAVING);
    await this.#room?.leave();
    location.assign(address.tabsLink());
  }

  /** @type {(method: "recover" | "follow", doing: string) => Promise<void>} */
  async #move(method, doing) {
    if (!this.#room || this.isLeaving) return;
    this.isLeaving = true;
    try {
      const { ticket, recovered } = await this.#room[method](method === "recover" ? { announce: true } : {});
      history.replaceState({ recovery: recoveryNotice(recovered) }, "", address.invitationLink(ticket));
      location.reload();
    } catch (error) {
      this.isLeaving = false;
      this.#redraw();
      showError(doing, error);
      element("problems-panel").scrollIntoView({ block: "nearest" });
    }
  }

  async #takeSeat() {
    const [button, seat] = [element("take-seat"), this.#seatToTake];
    if (!seat || !isUsable(button)) return;
    setUsable(button, false);
    try {
      await this.#room?.replace(seat, { timeout: REPLACE_TIMEOUT });
    } catch (error) {
      showError(`Take seat ${seat}`, error);
      element("problems-panel").scrollIntoView({ block: "nearest" });
    }
    setUsable(button, true);
  }
}

function adaptPage() {
  document.head.append(el("link", { rel: "stylesheet", href: "room.css" }));
  document.body.dataset.backend = "room";
  setText($("cluster-kind"), "in a");
  for (const { childNodes } of document.querySelectorAll("[data-self]")) {
    for (const node of childNodes) if (node instanceof Text) node.data = node.data.replace(/\btab\b/, "device");
  }
  element("invite-local").hidden = !address.isLocal();
  element("new-room").setAttribute("href", address.newRoomLink());
  element("room-retry").addEventListener("click", () => location.reload());
  element("to-buzzer").addEventListener("click", () => {
    element("buzz").focus();
    scrollTo(0, 0);
  });
  // Another room's link differs only in its fragment, so the browser does not load the page again.
  addEventListener("hashchange", () => location.reload());
  // Following this link would replace the ticket.
  document.querySelector(".skip")?.addEventListener("click", (event) => {
    event.preventDefault();
    element("keys-panel").focus();
  });
}
