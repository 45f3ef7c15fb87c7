// Service discovery: see docs/recipes/discovery.md.

import { join } from "paxoskv/ws";

const cluster = await join("app", { ws: "ws://127.0.0.1:7401" });

await cluster.put("alive/web-1", "10.0.0.1:8080", { session: cluster.session });
