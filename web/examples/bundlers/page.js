// The page of a fresh project, for esbuild, rollup, Vite and webpack.

import { join } from "paxoskv";

const cluster = await join("demo", { transport: "tabs" });
const { value, won } = await cluster.put("leader", "anna", { session: cluster.session });
document.querySelector("output").textContent = won ? "this tab leads" : `${value} leads`;
