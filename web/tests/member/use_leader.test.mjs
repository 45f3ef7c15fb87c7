// The campaigns of `useLeader`, without React.

import assert from "node:assert/strict";
import { EventEmitter, on } from "node:events";
import { test } from "node:test";

import { DISPOSE } from "../../pkg/lib/dispose.js";
import { join } from "../../pkg/paxoskv.js";
import { campaign } from "../../pkg/react/campaign.js";

const LIMIT = { timeout: 120_000 };

/** `next` resolves to each `held` that a component would render. */
async function mount(t, ttl) {
  const cluster = await join("demo", { clusterSize: 1, transport: [], memory: true, sessionGrace: 600_000 });
  const [unmounted, renders] = [new AbortController(), new EventEmitter()];
  const shown = on(renders, "held");
  const setHeld = (held) => renders.emit("held", held);
  const ended = campaign(cluster.election("e"), { current: 1 }, ttl, unmounted.signal, setHeld).catch(() => {});
  const unmount = () => (unmounted.abort(), ended);
  t.after(() => unmount().then(() => cluster.leave()));
  return { cluster, unmount, next: async () => (await shown.next()).value[0] };
}

const ENDINGS = {
  "a release": [(held) => held.release()],
  "a release with a TTL": [(held) => held.release(), 600_000],
  "the end of a scope": [(held) => held[DISPOSE]()],
  "a detach": [(held, cluster) => cluster.endSession(held.detach()), 600_000],
};

for (const [name, [end, ttl]] of Object.entries(ENDINGS)) {
  test(`useLeader steps down and campaigns again after ${name}`, LIMIT, async (t) => {
    const { cluster, next } = await mount(t, ttl);
    const first = await next();
    await end(first, cluster);
    assert.equal(await next(), undefined);
    const second = await next();
    assert(second.fencingToken > first.fencingToken);
    await first[DISPOSE]();
    assert.equal((await cluster.election("e").leader()).generation, second.fencingToken);
  });
}

test("useLeader does not campaign again if it is unmounted after a release", LIMIT, async (t) => {
  const { cluster, next, unmount } = await mount(t);
  await (await next()).release();
  await unmount();
  assert.equal(await cluster.election("e").leader(), undefined);
});
