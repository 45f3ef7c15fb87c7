// Connections without the secret.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";

import { WebSocket } from "ws";

import { RUNTIMES, run, settings } from "./support.mjs";

const UPGRADE =
  "GET /ws HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
  "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

/** The header of a masked binary frame. */
function frame(length) {
  const header = Buffer.alloc(14);
  header.writeUInt16BE(0x82ff);
  header.writeBigUInt64BE(BigInt(length), 2);
  return header;
}

/** Opens a connection, and sends each part once the instance has answered the one before. */
function stranger(t, address, first, ...rest) {
  const [host, port] = address.split(":");
  const socket = connect({ host, port }).on("error", () => {});
  t.after(() => socket.destroy());
  socket.write(first);
  socket.once("data", () => rest.forEach((part) => socket.write(part))).resume();
  return new Promise((closed) => socket.once("close", closed));
}

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  test(`strangers neither stop an instance nor fill its memory in ${name}`, { timeout: 180_000 }, async (t) => {
    const { ask } = run(t, await settings(1), runtime);
    const { address } = await ask("ready");
    await stranger(t, address, "\0\xff not HTTP\r\n\r\n");
    await stranger(t, address, `GET / HTTP/1.1\r\nX: ${"x".repeat(100_000)}\r\n\r\n`);
    await stranger(t, address, UPGRADE, frame(2 ** 40), Buffer.alloc(8 << 20));
    await stranger(t, address, UPGRADE, frame(100_000), Buffer.alloc(100_000));

    // Unfinished messages of 1 GiB in all.
    const [before, unfinished] = [await ask("memory"), Buffer.alloc(1 << 20)];
    for (let wave = 0; wave < 8; wave++) {
      const closings = Array.from({ length: 128 }, () => stranger(t, address, UPGRADE, frame(4 << 20), unfinished));
      await Promise.any(closings);
    }
    assert.equal(await ask("count"), 1);
    const growth = (await ask("memory")) - before;
    assert(growth < 300 << 20, `${growth} bytes`);
  });
}

test("idle strangers do not lock out a peer", { timeout: 120_000 }, async (t) => {
  const options = await settings(1);
  const { address } = await run(t, options).ask("ready");
  await Promise.any(Array.from({ length: 200 }, () => stranger(t, address, "GET")));
  assert.equal(await run(t, options).ask("count"), 1);
});

test("web pages are refused", { timeout: 120_000 }, async (t) => {
  const { address } = await run(t, { ...(await settings(1)), secret: undefined }).ask("ready");
  const [error] = await once(new WebSocket(`ws://${address}/ws`, { origin: "https://example.org" }), "error");
  assert.match(error.message, /403/);
});
