// An application for pm2's cluster mode, which writes keys and takes a lock. `OPTIONS` has further options of `join`.

import { setTimeout as sleep } from "node:timers/promises";

import { PaxosError, join } from "../../../../web/pkg/node.js";
import { VACANT, now, record, writeAndRead } from "../deployment/journal.mjs";

record("started");
const peers = ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"];
const cluster = await join("app", { peers, leaveOnSignal: true, ...JSON.parse(process.env.OPTIONS) });
cluster.closed.then(() => record("left"));

// Wait only if all instances run. Otherwise pm2 is starting them in turn, and would never get to the next.
const probes = await Promise.allSettled(peers.map((peer) => fetch(`http://${peer}/readyz`)));
const allRun = !cluster.address || probes.every(({ status }) => status === "fulfilled");
if (allRun) await cluster.ready().then(() => record("ready"));
process.send("ready");

/** @param {unknown} error */
function failed(error) {
  if (!(error instanceof PaxosError)) throw error;
  return null;
}

/** @type {import("../deployment/journal.mjs").Store} */
const store = {
  put: (key, value) => cluster.put(key, value, { timeout: 2_000 }).catch(failed),
  get: (key) => cluster.get(key, { timeout: 2_000 }).then((found) => found ?? VACANT, failed),
};

/**
 * Works for a while, unless the lock is lost. A drain also aborts the signal, but the lock is then still held.
 *
 * @param {import("../../../../web/pkg/node.js").Held} held
 */
async function job({ signal, fencingToken }) {
  const isHeld = () => !signal.aborted || signal.reason.code === "Closed";
  const from = now();
  let to;
  for (let step = 0; step < 10 && isHeld(); step++) {
    to = now();
    await sleep(30);
  }
  if (to) record("held", { lock: "job", token: fencingToken, from, to });
}

async function write() {
  for (;;) await writeAndRead(store);
}

async function compete() {
  for (;;) {
    await cluster.lock("job", job).catch(failed);
    await sleep(50);
  }
}

await Promise.all([write(), compete()]);
