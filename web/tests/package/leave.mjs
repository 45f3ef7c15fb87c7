// Connects to the silent node of `exit.test.mjs`, and leaves.

import { fakeStorage } from "../hooks/fakes.mjs";

const [entry, address] = process.argv.slice(2);

async function start() {
  if (entry === "http") {
    const client = (await import("../../pkg/http.js")).connect(`http://${address}`);
    client.watch("k").next().catch(() => {});
    return client;
  }
  if (entry === "webrtc") {
    const [{ createRoom }, over] = [await import("../../pkg/webrtc.js"), new AbortController()];
    createRoom({ relay: `ws://${address}`, storage: fakeStorage(), signal: over.signal }).catch(() => {});
    return { leave: () => over.abort() };
  }
  return (await import(`../../pkg/${entry}/paxoskv.js`)).join("demo", { ws: `ws://${address}` });
}

// Node then upgrades this idle connection, and does so before the constructor of WebSocket returns.
await (await fetch(`http://${address}/`)).text();
const member = await start();
await (await fetch(`http://${address}/opened`)).text();
await member.leave();
