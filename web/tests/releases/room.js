// The part of `record.mjs` that records a room. The page is its creator, and each of its two frames is a guest.

import { createRoom, join } from "/webrtc.js";

import { dump, fill } from "./data.js";

const snapshot = async (room) => ({ seat: room.seat, databases: await dump(`paxoskv/${room.name}`) });

const nextMessage = () => new Promise((resolve) => addEventListener("message", resolve, { once: true }));

/**
 * @param {string} relay
 * @param {boolean} shrink Whether all but the last guest leave, so that it has the only seat.
 */
export async function record(relay, shrink) {
  const room = await createRoom({ relay, shrink, iceServers: [], sessionGrace: 20_000, maxValue: 100_000 });
  const guests = document.querySelectorAll("iframe");
  for (const guest of guests) {
    guest.src = `${guest.dataset.src}?${room.name}#${room.ticket}`;
    await nextMessage();
  }
  for await (const { seats } of room.statuses()) {
    if (seats.filter(({ state }) => ["self", "connected"].includes(state)).length === 3) break;
  }
  const expected = await fill(room);
  if (shrink) await room.leave();
  const devices = [await snapshot(room)];
  for (const guest of guests) {
    guest.contentWindow.postMessage({ leaves: shrink && guest === guests[0] }, "*");
    devices.push((await nextMessage()).data);
  }
  return { ticket: room.ticket, name: room.name, expected, devices };
}

export async function attend() {
  const room = await join(location.hash.slice(1), { iceServers: [] });
  parent.postMessage("joined", "*");
  if ((await nextMessage()).data.leaves) await room.leave();
  parent.postMessage(await snapshot(room), "*");
}
