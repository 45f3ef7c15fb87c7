// Carries calls to adapters in other processes: the Rust test, browser tabs, and instances of `paxoskv/node`.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname } from "node:path";
import { text } from "node:stream/consumers";

const ROOT = new URL("../../../", import.meta.url);
const SERVED = /^\/(web\/pkg|tests\/conformance|tests\/rust-tabs)\//;
const TYPES = { ".html": "text/html", ".js": "text/javascript", ".wasm": "application/wasm" };

export class Remote {
  #send;
  #resolvers = [];

  constructor(send) {
    this.#send = send;
  }

  perform = (call) =>
    new Promise((resolve) => this.#send(JSON.stringify({ ...call, id: this.#resolvers.push(resolve) - 1 })));

  receive(line) {
    const { id, outcome } = JSON.parse(line);
    this.#resolvers[id](outcome);
  }
}

/** Opens a tab for each client. A tab receives calls as server-sent events, and posts their outcomes. */
export async function openTabs(setup, host, origins = { alice: setup.origin, bob: setup.origin }) {
  const tabs = {};
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, setup.origin);
    if (pathname === "/calls") {
      response.writeHead(200, { "content-type": "text/event-stream" });
      server.emit("tab", new Remote((line) => response.write(`data: ${line}\n\n`)));
    } else if (pathname === "/outcomes") {
      tabs[searchParams.get("client")].receive(await text(request));
      response.end();
    } else {
      const file = SERVED.test(pathname) && (await readFile(new URL(`.${pathname}`, ROOT)).catch(() => false));
      response.writeHead(file ? 200 : 404, { "content-type": TYPES[extname(pathname)] ?? "text/plain" });
      response.end(file || "");
    }
  });
  // Closing an idle connection could race with a tab's next request.
  server.keepAliveTimeout = 0;
  await once(server.listen(new URL(setup.origin).port, "127.0.0.1"), "listening");
  for (const [client, origin] of Object.entries(origins)) {
    const query = new URLSearchParams({ client, setup: JSON.stringify(setup) });
    const opened = once(server, "tab", { signal: AbortSignal.timeout(120_000) });
    await host.perform({ method: "openTab", url: `${origin}/tests/conformance/surfaces/tab.html?${query}` });
    [tabs[client]] = await opened;
  }
  return Object.fromEntries(Object.entries(tabs).map(([client, tab]) => [client, tab.perform]));
}
