// The example for tabs in web/js/README.md.

import { join } from "paxoskv";

const cluster = await join("demo", { transport: "tabs" });
const { value: id } = await cluster.put("browser-id", crypto.randomUUID()); // the same in every tab
await cluster.election("chair").campaign("anna"); // waits while another tab leads
console.log(`this tab leads in browser ${id}`);
