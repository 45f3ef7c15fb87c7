// The part of `record.mjs` that records a room. The page is its creator, and each of its two frames is a guest.

import { createRoom, join } from "/webrtc.js";

import { dump, fill } from "./data.js";

const guests = document.querySelectorAll("iframe");

/** What this device has stored of a room, and of the rooms from which that was recovered. */
async function snapshot(room, ...earlier) {
  const databases = await Promise.all([room, ...earlier].map(({ name }) => dump(`paxoskv/${name}`)));
  return { seat: room.seat, memberId: room.memberId, localStorage: { ...localStorage }, databases: databases.flat() };
}

const nextMessage = () => new Promise((resolve) => addEventListener("message", resolve, { once: true }));

/** Resolves to a new room once all three devices have seats. */
async function open(relay, shrink) {
  const room = await createRoom({ relay, shrink, iceServers: [], sessionGrace: 20_000, maxValue: 100_000 });
  await room.presence.set("creator");
  for (const guest of guests) {
    guest.src = `${guest.dataset.src}?${room.name}#${room.ticket}`;
    await nextMessage();
  }
  for await (const { seats } of room.statuses()) {
    if (seats.filter(({ state }) => ["self", "connected"].includes(state)).length === 3) break;
  }
  return room;
}

/** @param {number} leaving How many guests leave before their snapshot. */
async function snapshotGuests(leaving) {
  const devices = [];
  for (const [at, guest] of guests.entries()) {
    guest.contentWindow.postMessage({ leaves: at < leaving }, "*");
    devices.push((await nextMessage()).data);
  }
  return devices;
}

/**
 * @param {string} relay
 * @param {boolean} shrink Whether all but the last guest leave, so that it has the only seat.
 */
export async function record(relay, shrink) {
  const room = await open(relay, shrink);
  const expected = await fill(room);
  if (shrink) await room.leave();
  const devices = [await snapshot(room), ...(await snapshotGuests(shrink ? 1 : 0))];
  return { ticket: room.ticket, name: room.name, expected, devices };
}

/** Both guests leave, and the creator recovers alone. The fixture's `ticket` is that of the old room. */
export async function recordRecovered(relay) {
  const old = await open(relay, false);
  await old.put("inherited", "from the old room");
  const absent = await snapshotGuests(2);
  const room = await old.recover({ announce: true });
  const expected = await fill(room);
  const successor = { ticket: room.ticket, name: room.name };
  return { ticket: old.ticket, successor, expected, devices: [await snapshot(room, old), ...absent] };
}

export async function attend() {
  const room = await join(location.hash.slice(1), { iceServers: [] });
  await room.presence.set("guest");
  parent.postMessage("joined", "*");
  if ((await nextMessage()).data.leaves) await room.leave();
  parent.postMessage(await snapshot(room), "*");
}
