// A process exits after `leave()` although a node never answers the closing of its WebSocket.

import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const path = (relative) => fileURLToPath(new URL(relative, import.meta.url));

const RUNTIMES = {
  Node: [process.execPath, "--experimental-websocket"],
  Deno: [path("../../examples/node_modules/.bin/deno"), "run", "--allow-all"],
  Bun: [path("../../examples/node_modules/.bin/bun")],
};

/** Accepts WebSockets and then falls silent. Answers a request for `/opened` once a client has used its socket. */
async function silentNode(t) {
  let opened;
  const used = new Promise((resolve) => (opened = resolve));
  const server = createServer(async ({ url }, response) => {
    if (url === "/opened") await used;
    response.end();
  });
  server.on("upgrade", ({ headers }, socket) => {
    t.after(() => socket.destroy());
    const hash = createHash("sha1").update(`${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`);
    const [protocol, ready] = [headers["sec-websocket-protocol"], '{"event":"ready"}'];
    socket.on("error", () => {}).once("data", opened);
    socket.write("HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: upgrade\r\n");
    if (protocol) socket.write(`sec-websocket-protocol: ${protocol}\r\n`);
    socket.write(`sec-websocket-accept: ${hash.digest("base64")}\r\n\r\n`);
    if (protocol) socket.write(Buffer.from([0x81, ready.length, ...Buffer.from(ready)]));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${server.address().port}`;
}

for (const [name, [program, ...flags]] of Object.entries(RUNTIMES)) {
  describe(`${name} exits`, { concurrency: true }, () => {
    for (const entry of ["ws", "libp2p", "webrtc", "http"]) {
      test(`with paxoskv/${entry}`, async (t) => {
        const script = [path("leave.mjs"), entry, await silentNode(t)];
        await promisify(execFile)(program, [...flags, ...script], { timeout: 120_000, killSignal: "SIGKILL" });
      });
    }
  });
}
