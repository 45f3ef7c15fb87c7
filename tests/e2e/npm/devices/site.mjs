// The web server of the lab. It serves the package over https, independently of the relay.
//
// It is also a wiretap: WebSockets go on to the relay, and /wiretap returns all that the relay could read of them.
// At /history it records the operations of all devices in one order.

import { readFile } from "node:fs/promises";
import { createServer } from "node:https";
import { extname } from "node:path";
import { pipeline } from "node:stream";
import { json } from "node:stream/consumers";
import { connect } from "node:tls";

const TYPES = { ".css": "text/css", ".html": "text/html", ".js": "text/javascript", ".wasm": "application/wasm" };
const WEB = new URL("../../../../web/", import.meta.url);

const [cert, key] = await Promise.all(process.argv.slice(2, 4).map((file) => readFile(file)));
const relay = new URL(process.argv[4]);

/** The chunks of each direction of each WebSocket, from the HTTP header on. */
const streams = [];

/** The HTTP header of a stream, followed by the unmasked payloads of its frames. */
function readable(chunks) {
  const bytes = Buffer.concat(chunks);
  let at = bytes.indexOf("\r\n\r\n") + 4;
  const parts = [bytes.subarray(0, at)];
  const take = (count) => bytes.subarray(at, (at += count));
  const number = (count) => take(count).reduce((sum, byte) => sum * 256 + byte, 0);
  while (at < bytes.length) {
    const head = number(2);
    const short = head & 127;
    const length = short < 126 ? short : number(short === 126 ? 2 : 8);
    const mask = head & 128 ? take(4) : Buffer.alloc(4);
    parts.push(take(length).map((byte, index) => byte ^ mask[index % 4]));
  }
  return parts;
}

/** Lines in the format of `paxoskv bench --history`, with a counter for a clock. */
const operations = [];
let clock = 0;

/** Records a call and returns its ID, or records the result for an ID. */
function record({ id, ...event }) {
  if (id === undefined) return operations.push({ ...event, call_ns: clock++ }) - 1;
  Object.assign(operations[id], event, { return_ns: clock++ });
  return id;
}

async function content(path, request) {
  if (path === "/history" && request.method === "POST") return String(record(await json(request)));
  if (path === "/history") return operations.map((line) => JSON.stringify(line)).join("\n");
  if (path === "/wiretap") return Buffer.concat(streams.flatMap(readable));
  return readFile(new URL(`.${path}`, /^\/(pkg|www)\//.test(path) ? WEB : import.meta.url));
}

const server = createServer({ cert, key }, async (request, response) => {
  const path = new URL(request.url, "https://site").pathname.replace(/\/$/, "/index.html");
  const body = await content(path, request).catch(() => undefined);
  response.writeHead(body ? 200 : 404, { "content-type": TYPES[extname(path)] ?? "application/octet-stream" });
  response.end(body);
});

server.on("upgrade", ({ url, headers }, browser) => {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  const [sent, received] = [[Buffer.from(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`)], []];
  streams.push(sent, received);
  const onward = connect({ host: relay.hostname, port: relay.port, ca: cert }).setNoDelay();
  onward.write(sent[0]);
  browser.on("data", (chunk) => sent.push(chunk));
  onward.on("data", (chunk) => received.push(chunk));
  pipeline(browser, onward, browser, () => {});
});

// Closing an idle connection could race with the next request.
server.keepAliveTimeout = 0;
server.listen(443, relay.hostname, () => console.log("listening"));
