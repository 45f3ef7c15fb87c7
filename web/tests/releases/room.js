// The part of `record.mjs` that records a room. The page is its creator, and each of its two frames is a guest.

import { createRoom, join } from "/webrtc.js";

import { dump, fill } from "./data.js";

const PREFIX = "paxoskv/room-";

const nextMessage = () => new Promise((resolve) => addEventListener("message", resolve, { once: true }));

/** @param {string} relay */
export async function record(relay) {
  const room = await createRoom({ relay, iceServers: [], sessionGrace: 20_000, maxValue: 100_000 });
  const guests = document.querySelectorAll("iframe");
  for (const guest of guests) {
    guest.src = `${guest.dataset.src}#${room.ticket}`;
    await nextMessage();
  }
  for await (const { seats } of room.statuses()) {
    if (seats.filter(({ state }) => ["self", "connected"].includes(state)).length === 3) break;
  }
  const expected = await fill(room);
  const devices = [{ seat: room.seat, databases: await dump(PREFIX) }];
  for (const guest of guests) {
    guest.contentWindow.postMessage("dump", "*");
    devices.push((await nextMessage()).data);
  }
  return { ticket: room.ticket, name: room.name, expected, devices };
}

export async function attend() {
  const room = await join(location.hash.slice(1), { iceServers: [] });
  parent.postMessage("joined", "*");
  await nextMessage();
  parent.postMessage({ seat: room.seat, databases: await dump(PREFIX) }, "*");
}
