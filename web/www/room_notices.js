// What the page says about the state of a room, and what to do about it.

import { isSyncing, isUp, ownSeats } from "./seats.js";

/**
 * @typedef {object} Notice
 * @property {string} title
 * @property {string} text
 * @property {"warning" | "error"} [tone] An error comes with the offer of a new room.
 * @property {number} [seatToTake] An absent device's seat, which this observer can take.
 * @property {boolean} [canRecover] Whether to offer a new room from this device's copy.
 * @property {boolean} [canFollow]
 */

/** @typedef {import("../js/webrtc.js").Network} Network */

const COMMAND = "“cargo xtask web --serve --https”";
const TABS = "Tabs of one browser count as one device.";

/** @type {Notice} */
export const CONNECTING = { title: "Connecting …", text: "Looking for the room’s devices." };

/** @type {Notice} */
const MOVED = {
  title: "This room has moved",
  text: "Somebody has continued it in a new room. Changes made here do not reach that room.",
  canFollow: true,
};

/** @type {Notice} */
export const LEAVING = { title: "Leaving …", text: "Keep this page open while it hands over to another device." };

/**
 * @param {import("./status.js").Status} status
 * @param {import("../js/webrtc.js").Room} room
 * @returns {Notice}
 */
export function roomNotice(status, { network, hasStore, successor }) {
  if (successor) return MOVED;
  const { seats, quorum, clusterSize } = status;
  const [own] = ownSeats(status);
  if (isSyncing(status)) {
    return { tone: "warning", title: "Seats are moving", text: "Requests wait until the new seats have the data." };
  }
  if (!quorum) return { ...noMajority(status), canRecover: hasStore };
  if (!hasStore) {
    return { title: "This room is open in another tab", text: `${TABS} This one can do everything except vote.` };
  }
  if (clusterSize === 1) {
    const hasGuest = !own || seats.some(({ state }) => state === "waiting");
    const limit = `The room works already, but depends on ${own ? "this" : "one other"} device.`;
    return {
      title: hasGuest ? "Invite one more device" : "Invite two more devices",
      text: `${limit} With three, any one can fail. ${TABS}`,
    };
  }
  const away = seats.slice(0, clusterSize).find((seat) => !isUp(seat));
  if (away) {
    const canTake = !own && network.signalling === "connected";
    const remedy = own ? "let another device join and take its seat" : "take its seat";
    return {
      tone: "warning",
      title: "A device is away",
      text: `The room works without seat ${away.seat} for now. Open the link on that device again, or ${remedy}.`,
      seatToTake: canTake ? away.seat : undefined,
    };
  }
  return own
    ? { title: "The room is ready", text: "Everybody presses, and the devices agree on one winner." }
    : { title: "The room is ready", text: "This device plays like the others. Three of them do the voting." };
}

/**
 * @param {import("./status.js").Status} status
 * @returns {Notice}
 */
function noMajority({ seats, clusterSize }) {
  const restart = "If they are gone for good, continue in a new room, or start an empty one and invite again.";
  if (!seats.some(isUp)) {
    const text = "No device with a seat answers. Open the room on those devices, and keep their screens on.";
    return { tone: "error", title: "Nobody is here", text: `${text} ${restart}` };
  }
  const needed = `${Math.floor(clusterSize / 2) + 1} of ${clusterSize}`;
  const text = `Locks are lost, and requests wait until ${needed} seats are back. Open the link on their devices.`;
  return { tone: "error", title: "No majority", text: `${text} ${restart}` };
}

/** @param {import("../js/webrtc.js").Recovered | undefined} recovered */
export function recoveryNotice(recovered) {
  if (recovered?.age === undefined) return "This room continues from a copy of unknown age. Changes may be missing.";
  const time = new Date(Date.now() - recovered.age).toLocaleString();
  return `This room continues from the data of ${time}. Any later changes may be missing.`;
}

/** @param {Network} network */
export function relayNotice({ signalling, reason, peers }) {
  if (signalling === "connected") return "";
  if (signalling === "refused") return `The relay refuses this device: ${reason}`;
  const effect = peers.some(({ direct }) => direct)
    ? "directly connected devices keep working, but none can join or reload"
    : "devices cannot find each other";
  return `No relay: ${effect}. Check the network, or start the relay with ${COMMAND}. This page keeps trying.`;
}

/**
 * @param {{ code?: string, message: string }} error Why this device is not in the room.
 * @param {boolean} isCreating
 * @returns {Notice}
 */
export function failureNotice({ code, message }, isCreating) {
  /** @type {(title: string, text: string) => Notice} */
  const notice = (title, text) => ({ tone: "error", title, text });
  if (!isSecureContext) {
    return notice("Rooms need https", `Serve this page with ${COMMAND}, and open the address that it prints.`);
  }
  if (code === "Package") return notice("The package did not load", `Check the network, or build it with ${COMMAND}.`);
  if (isCreating && code !== "Storage") {
    const remedy = `A room needs a relay. Serve this page with ${COMMAND}, or add “&relay=wss://HOST” to its address.`;
    return notice("No room was created", `${remedy} Details: ${message}`);
  }
  if (code === "InvalidArgument") {
    const remedy = "Scan the code again, or copy the whole link, including the part after “#”.";
    return notice("This invitation is not valid", `${remedy} Details: ${message}`);
  }
  const remedy =
    code === "Storage"
      ? "Free some space, or clear this site’s data to join as a new device."
      : "Check the network, and that the room’s relay is running.";
  return notice("This device is not in the room", `${remedy} Details: ${message}`);
}
