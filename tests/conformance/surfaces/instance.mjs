// The adapter for `paxoskv/node`: one instance, in a process that `instances.mjs` starts and sends calls to.

import { join } from "../../../web/pkg/node.js";
import { Steps, performer } from "./javascript.js";

process.on("disconnect", () => process.exit(1));

const { cluster, peers, data, grace } = JSON.parse(process.argv[2]);
const steps = new Steps();
steps.cluster = await join(cluster, { peers, data, secret: "a secret for the conformance suite", sessionGrace: grace });
steps.ready = () => steps.cluster.ready({ timeout: 120_000 });
const perform = performer(steps);

process.on("message", async (line) => {
  const call = JSON.parse(line);
  process.send(JSON.stringify({ id: call.id, outcome: await perform(call) }));
});
