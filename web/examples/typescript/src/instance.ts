// The README's instance.

declare const secret: string;
declare function sendReport(): Promise<void>;

import { join } from "paxoskv/node";
const cluster = await join("jobs", { peers: ["app1:7401", "app2:7401", "app3:7401"], secret, data: "/var/lib/app" });
await cluster.lock("report", sendReport);
