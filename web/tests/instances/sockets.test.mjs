// Listening and dialling while the process has no free file descriptor.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { RUNTIMES, readyz, run, settings, until } from "./support.mjs";

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  test(`sockets recover from a lack of file descriptors in ${name}`, { timeout: 120_000 }, async (t) => {
    const { peers } = await settings(2);
    const limited = ["sh", "-c", 'ulimit -n 256 && exec "$0" "$@"', ...runtime];
    const { ask } = run(t, { peers, memory: true, listen: peers[0] }, limited, "starved.mjs");
    await ask("starve");
    const other = await join("jobs", { peers, memory: true, listen: peers[1] });
    t.after(() => other.leave());
    await until(t, async () => /EMFILE|open files/.test((await ask("nothing")).message));
    await until(t, () => other.readiness().message.includes(`${peers[0]} (`));
    await ask("feed");
    // Creating a cluster needs connections in both directions.
    await ask("put");
    await other.ready();
    assert.match(await readyz({ address: peers[0] }), /quorum:yes/);
  });
}
