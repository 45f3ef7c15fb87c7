// The example for tabs in web/js/README.md.

import { join } from "paxoskv";

const cluster = await join("demo", { transport: "tabs" });
const { value, won } = await cluster.put("leader", { name: "anna" });
console.log(won ? "this tab leads" : `${value.name} leads`);
