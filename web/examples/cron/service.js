// A service with a cron job, a leader and live configuration. Start it three times, each with its own PORT.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import cron from "node-cron";
import { join } from "paxoskv/node";

const { PEERS = "localhost:7401,localhost:7402,localhost:7403", SECRET, DATA, PORT = 3000 } = process.env;
const cluster = await join("service", { peers: PEERS, secret: SECRET, data: DATA, leaveOnSignal: true });

// Every instance follows the configuration.
let greeting = "hello";
(async () => {
  for await (const { value } of cluster.watch("greeting")) greeting = value ?? "hello";
})();

// The first instance to put a tick's key runs it. The key outlasts every attempt to claim it.
const HOUR = 3_600_000;
cron.setRunCoordinator({
  shouldRun: async (key) => (await cluster.put(key, true, { timeout: HOUR, until: Date.now() + 2 * HOUR })).won,
});
const report = ({ date }) => console.log(`tick ${Math.floor(date / 1000)}: ${greeting}`);
cron.schedule("* * * * * *", report, { name: "report", distributed: true });

// One instance leads, and answers the calls of all.
const leader = cluster.election("leader");
leader.serve(() => `${greeting} from ${process.pid}`, { onLead: () => console.log("leading") });

async function answer(request) {
  if (request.url === "/metrics") return [200, cluster.metrics()];
  if (request.url === "/readyz") return [cluster.readiness().ready ? 200 : 503, cluster.readiness().message];
  if (request.method !== "PUT") return [200, (await leader.call(null, { timeout: 5000, retry: true })).value];
  await cluster.set("greeting", await text(request), { timeout: 5000 }); // Authenticate this in a real service.
  return [200, "saved"];
}

const server = createServer(async (request, response) => {
  const [status, body] = await answer(request).catch((error) => [503, error.message]);
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(body);
});
server.listen(PORT, "127.0.0.1", () => console.log(`listening on ${server.address().port}`));

// A signal ends the process by itself. If the instance fails, as on a full disk, the supervisor should restart it.
const reason = await cluster.closed;
if (reason.code !== "Closed") throw reason;
