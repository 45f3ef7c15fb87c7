// Devices with `seat: "free"` that wait for a cluster to grow.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/libp2p/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";

// For the cluster "demo", which is to have five seats. Its address is dialled with a WebSocket that never connects.
const ticket = "PAXOSKV:HN6E6J4FAFSGIZLNN4CYC4DXOM5C6LZRGI3S4MBOGAXDCORR6Y";
globalThis.WebSocket = class extends EventTarget {
  close() {}
};

const LIMIT = { timeout: 120_000 };

/** Starts a cluster. `device` joins it with the ticket, and `claimed` lists each seat that a node has tried. */
async function start(t, clusterSize) {
  const [linked, claimed] = [fakeLinks(), []];
  function links(node) {
    if (node.seat) claimed.push(node.seat);
    linked(node);
  }
  async function member(name, options) {
    const cluster = await join(name, { links, memory: true, signal: t.signal, ...options });
    t.after(() => cluster.leave());
    return cluster;
  }
  const seated = (_, index) => member("demo", { seat: index + 1, clusterSize });
  const seats = await Promise.all(Array.from({ length: clusterSize }, seated));
  await seats[0].put("early", 1);
  return { seats, claimed, device: (options) => member("", { ticket, seat: "free", ...options }) };
}

/** Adds seats once a device has copied the data for each, and waits until all of them are up. */
async function grow(t, founder, size) {
  async function untilAll(counts) {
    const count = async () => (await founder.status()).seats.filter(counts).length;
    while ((await count()) < size) await sleep(20, undefined, { signal: t.signal });
  }
  const isUp = ({ state }) => state === "self" || state === "connected";
  await untilAll((seat) => isUp(seat) || seat.copied === 100);
  await founder.resize(size);
  await untilAll(isUp);
}

test("devices that join at once never wait under one number", LIMIT, async (t) => {
  const { seats, claimed, device } = await start(t, 1);
  const devices = await Promise.all(Array.from({ length: 5 }, () => device()));
  assert.deepEqual(claimed, [1, 2, 3, 4, 5]);
  assert.deepEqual(devices.map(({ seat }) => seat).sort(), [2, 3, 4, 5, undefined]);
  await grow(t, seats[0], 5);
  await seats[0].leave();
  for (const one of devices) assert.equal((await one.get("early")).value, 1);
  assert.ok((await devices[0].put("late", 2)).won);
});

test("a device waits for a new seat although the cluster has no quorum", LIMIT, async (t) => {
  const { seats, device } = await start(t, 3);
  await Promise.all([seats[1].leave(), seats[2].leave()]);
  assert.equal((await device()).seat, 4);
});

test("a device takes a seat within its timeout although the lock is never released", LIMIT, async (t) => {
  const { seats, device } = await start(t, 1);
  const joined = await seats[0].lock("paxoskv/free-seat", () => device({ timeout: 16_000 }));
  assert.equal(joined.seat, 2);
});
