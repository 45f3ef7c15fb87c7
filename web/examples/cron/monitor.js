// Serves an instance's metrics and readiness from the application's own HTTP server.

import { createServer } from "node:http";

/** @param {import("paxoskv/node").Instance} cluster */
export const monitor = (cluster) =>
  createServer(({ url }, response) => {
    response.setHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
    if (url === "/metrics") return response.end(cluster.metrics());
    if (url !== "/readyz") return response.writeHead(404).end();
    const { ready, message } = cluster.readiness();
    response.writeHead(ready ? 200 : 503).end(message);
  });
