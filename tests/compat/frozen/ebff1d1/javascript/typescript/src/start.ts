// The code of docs/start/browser.md.

import { join } from "paxoskv/lite";

const cluster = await join("demo");
const { value, won } = await cluster.put("leader", "anna", { session: cluster.session });
console.log(won ? "this tab leads" : `${value} leads`);
