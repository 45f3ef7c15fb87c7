// Devices in one process. Node has no WebRTC, so the signalling carries all traffic.

import { setTimeout as sleep } from "node:timers/promises";

import { createRoom, join } from "../../pkg/webrtc.js";
import { fakeStorage } from "../hooks/fakes.mjs";

export async function until(check) {
  for (const end = Date.now() + 60_000; !(await check()); await sleep(20)) {
    if (Date.now() > end) throw new Error(`timed out: ${check}`);
  }
}

export const seatsOf = (devices) => devices.flatMap(({ room }) => room.seat ?? []).sort().join();

/** Waits until three of the devices vote, and each of those is linked to the others. */
export async function seated(devices) {
  const isLinked = ({ room }) => !room.seat || room.network.peers.filter(({ seat }) => seat).length === 2;
  await until(() => seatsOf(devices) === "1,2,3" && devices.every(isLinked));
  return devices.toSorted((one, other) => (one.room.seat ?? 4) - (other.room.seat ?? 4));
}

/** Devices reach each other while they have the same `side`. The bus does not echo. */
export function world(test, shared = {}, deliver = setImmediate) {
  const [subscribers, rooms] = [new Map(), []];
  let ticket;
  test.after(() => Promise.all(rooms.map((room) => room.leave())));
  const busOf = (device) => ({
    send(message, to) {
      for (const [id, { owner, receive }] of subscribers) {
        if (owner !== device && owner.side === device.side && (to ?? id) === id) deliver(receive, message);
      }
    },
    subscribe: (receive, id) => (subscribers.set(id, { owner: device, receive }), () => subscribers.delete(id)),
  });
  /** Opens the room on a new device, or again on a given one. The first call creates it. */
  async function open(device = {}) {
    device.storage ??= fakeStorage();
    const options = { storage: device.storage, signalling: busOf(device), replaceAfter: false, ...shared };
    // A room that opens after the test has ended would keep the process alive.
    options.signal = test.signal;
    device.room = await (ticket ? join({ ticket, ...options, ...device.options }) : createRoom(options));
    ticket ??= device.room.ticket;
    rooms.push(device.room);
    return device;
  }
  /** Creates the room, and lets the other devices join at once. Returns all in the order of their seats. */
  const fill = async (count) =>
    seated([await open(), ...(await Promise.all(Array.from({ length: count - 1 }, () => open())))]);
  /** Moves a device to a new room with an announced `recover`, or with `follow`. */
  async function move(device, method) {
    const options = method === "recover" && { announce: true };
    device.room = await device.room[method]({ signal: test.signal, ...options });
    rooms.push(device.room);
    return device.room;
  }
  return { open, fill, move, subscribers };
}
