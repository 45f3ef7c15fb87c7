// Joining a room with a damaged invitation, or while something on the way fails.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { test } from "node:test";

import * as wasm from "../../pkg/glue.js";
import { joinWith } from "../../pkg/tabs/join.js";
import { createRoom, join } from "../../pkg/webrtc.js";
import { newTicket, readTicket } from "../../pkg/webrtc/ticket.js";
import { fakeStorage } from "../hooks/fakes.mjs";
import { until, world } from "./world.mjs";

const signalling = { send() {}, subscribe: () => () => {} };
const alone = (options) => ({ signalling, storage: fakeStorage(), ...options });
const opens = async (opening) => (await opening).leave();

const DAMAGE = [
  (link) => link.replace("#", "%23"),
  (link) => `https://redirect.invalid/?u=${encodeURIComponent(encodeURIComponent(link))}&h=1`,
  (link) => `${link}?utm_source=chat`,
  (link) => `100% fun (${link}).`,
  (link) => `${link} see you there`,
  (link) => `[${link}](${link})`,
  (link) => `\u200e“${link}”`,
  (link) => link.replace(/.{30}/g, "$&\r\n> "),
  (link) => link.replace(/.{30}/g, "$&%E2%80%8B"),
  (link) => link.replaceAll("_", "\\_").replaceAll("--", "\u2014").replaceAll("-", "\u2011"),
  (link) => link.replace("room1", "Room1"),
];

test("an invitation works if all of its ticket has arrived", async () => {
  for (let length = 1; length < 10; length++) {
    const ticket = await newTicket({ relay: `ws://[::1]/${"?>".repeat(length)}` });
    for (const damage of DAMAGE) {
      assert.deepEqual(await readTicket(damage(`https://app.invalid/?invited#${ticket.text}`)), ticket, `${damage}`);
    }
  }
});

test("any other invitation is refused with its cause", async () => {
  const [{ text }, other] = [await newTicket({}), await newTicket({})];
  for (const [link, message] of [
    ["https://chatroom7.invalid/?invited", /link has no ticket/],
    [`https://app.invalid/%23${text.slice(0, 40)}…`, /incomplete or damaged/],
    [text.toUpperCase(), /incomplete or damaged/],
    [`https://app.invalid/#${text.replace("room1", "room9")}`, /newer release/],
    [`${text} or ${other.text}`, /several rooms/],
    [`room1.${"XV1d".repeat(1000)}`.repeat(1000), /damaged/],
  ]) {
    await assert.rejects(readTicket(link), { code: "InvalidArgument", message });
  }
});

test("a page that overlooks an invitation with %23 does not create another room", async (t) => {
  const host = alone();
  const created = await createRoom(host);
  await created.leave();
  globalThis.location = new URL(`https://app.invalid/?game%23${created.ticket}`);
  t.after(() => delete globalThis.location);
  await assert.rejects(opens(createRoom(alone())), { code: "InvalidArgument", message: /damaged invitation/ });
  await opens(join(globalThis.location.href, host));
  await opens(createRoom(alone()));
});

test("a failed download of the WebAssembly is retried within the timeout", async (t) => {
  const bytes = await readFile(new URL("../../pkg/paxoskv_bg.wasm", import.meta.url));
  let requests = 0;
  const server = createServer((_, response) => {
    if (++requests < 3) response.destroy();
    else response.writeHead(requests === 3 ? 502 : 200, { "content-type": "application/wasm" }).end(bytes);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const joinTabs = joinWith(wasm, () => new URL(`http://127.0.0.1:${server.address().port}/`));
  const options = { memory: true, clusterSize: 1, seat: 1, links() {} };
  await assert.rejects(joinTabs("download", options), /cannot load WebAssembly/);
  await opens(joinTabs("download", { ...options, timeout: 60_000 }));
});

test("a faulty iceServers function is reported, and the room works without it", async (t) => {
  const warnings = t.mock.method(console, "warn", () => {}).mock;
  const { open } = world(t, { iceServers: async () => ({ iceServers: [] }), iceTransportPolicy: "relay" });
  await open();
  assert.equal((await (await open()).room.put("k", 1)).won, true);
  await until(() => warnings.calls.some((call) => /iceServers failed.*an array/.test(call.arguments[0])));
  await assert.rejects(opens(createRoom(alone({ iceTransportPolicy: "none" }))), /"all" or "relay"/);
});
