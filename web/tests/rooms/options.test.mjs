// Room tickets and options.

import assert from "node:assert/strict";
import { test } from "node:test";

import { clock } from "../../pkg/lib/clock.js";
import { join as joinTabs } from "../../pkg/paxoskv.js";
import { createRoom, deleteRoom, join } from "../../pkg/webrtc.js";
import { readTicket } from "../../pkg/webrtc/ticket.js";
import { fakeStorage } from "../hooks/fakes.mjs";

const GOLDEN = "room1.rp713wABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4fWyJ3czovLzEyNy4wLjAuMSIsNTAwMCwzMDAwLG51bGwsOTld";

const signalling = { send() {}, subscribe: () => () => {} };
const alone = (options) => ({ signalling, storage: fakeStorage(), ...options });
const isInvalid = (call, message) => assert.rejects(call, { code: "InvalidArgument", message });

test("a ticket of version 1 keeps its meaning", async () => {
  assert.deepEqual(await readTicket(` ${GOLDEN}\n`), {
    text: GOLDEN,
    name: "room-21595d2711378bb1005da93c",
    secret: Uint8Array.from({ length: 32 }, (_, at) => at),
    settings: { relay: "ws://127.0.0.1", sessionGrace: 5000, suspendAfter: 3000, maxKey: undefined, maxValue: 99 },
  });
});

test("every truncated or mistyped ticket is refused", async () => {
  for (let at = "room1.".length; at < GOLDEN.length; at++) {
    const start = GOLDEN.slice(0, at);
    await isInvalid(readTicket(start), /incomplete or damaged/);
    await isInvalid(readTicket(start + (GOLDEN[at] === "A" ? "B" : "A") + GOLDEN.slice(at + 1)), /damaged/);
  }
});

test("a foreign ticket's error says where it belongs", async () => {
  for (const [ticket, message] of [
    [undefined, /from createRoom/],
    ["PAXOSKV:ABC", /paxoskv\/libp2p/],
    ["pass1.a.b", /paxoskv\/http/],
    [GOLDEN.replace("room1", "room2"), /damaged/],
    [GOLDEN.replace("room1", "room3"), /newer release/],
  ]) {
    await isInvalid(join(alone({ ticket })), message);
  }
  await isInvalid(joinTabs({ ticket: GOLDEN }), /paxoskv\/webrtc/);
});

test("bad options are named", async () => {
  for (const [options, message] of [
    [{ signalling: undefined }, /options.relay/],
    [{ signalling: undefined, relay: "localhost" }, /options.relay/],
    [{ relay: "ws://127.0.0.1" }, /cannot be used with `relay`/],
    [{ signalling: {} }, /send and subscribe/],
    [{ iceServers: ["stun:127.0.0.1"] }, /options.iceServers/],
    [{ replaceAfter: NaN }, /options.replaceAfter/],
    [{ suspendAfter: 5_000 }, /below sessionGrace/],
    [{ shrink: 1 }, /options.shrink/],
    [{ vote: false }, /not an option of createRoom/],
    [{ seat: 1 }, /not an option of createRoom/],
    [{ links() {} }, /not an option of createRoom/],
    [{ sessionGrace: Infinity }, /options.sessionGrace: expected a finite/],
    [{ storage: undefined }, /no IndexedDB/],
  ]) {
    await isInvalid(createRoom(alone(options)).then((room) => room.leave()), message);
  }
  const broken = { ...signalling, subscribe() {} };
  await assert.rejects(createRoom(alone({ signalling: broken })), { code: "Refused", message: /must return/ });
  await assert.rejects(createRoom(alone({ signal: AbortSignal.abort() })), { name: "AbortError" });
});

test("the ticket fixes the room's settings", async (t) => {
  const device = alone();
  const created = await createRoom({ ...device, sessionGrace: 60_000, maxValue: 100 });
  await created.leave();
  const conflicting = join(created.ticket, alone({ sessionGrace: 50_000 })).then((room) => room.leave());
  await isInvalid(conflicting, /createRoom has set this to 60000/);
  await isInvalid(join(created.ticket, { storage: device.storage }), /created without a relay/);
  await isInvalid(join(created.ticket, alone({ shrink: true })), /createRoom has set this to false/);
  const room = await join(created.ticket, device);
  t.after(() => room.leave());
  await assert.rejects(room.put("k", "x".repeat(200)), { code: "TooLarge" });
  await isInvalid(room.resize(3), /cannot be resized/);
  await isInvalid(room.replace(2), /no seat 2/);
});

test("deleteRoom gives up, and releases its lock, if IndexedDB does not answer", { timeout: 30_000 }, async (t) => {
  const within = clock.within.bind(clock);
  t.mock.method(clock, "within", (time, ...rest) => within(time / 100, ...rest));
  let released;
  const locks = { request: (name, options, hold) => (released = Promise.resolve(hold({ name }))) };
  Object.defineProperty((globalThis.navigator ??= {}), "locks", { value: locks, configurable: true });
  t.after(() => delete globalThis.indexedDB && delete navigator.locks);
  const listed = [{ name: `paxoskv/${(await readTicket(GOLDEN)).name}/1` }];
  // A store that is being created is not listed, and must be deleted too.
  for (const databases of [async () => listed, async () => [], () => new Promise(() => {})]) {
    globalThis.indexedDB = { databases, deleteDatabase: () => ({}) };
    await assert.rejects(deleteRoom(GOLDEN), { code: "Storage", message: /close this site's other tabs/ });
    await released;
  }
});
