// The option `elastic`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { settings, until } from "./support.mjs";

const LIMIT = { timeout: 120_000 };

/** Starts an instance for each set of options, and waits until all are ready and hold a seat. */
async function seated(t, ...each) {
  const all = await Promise.all(each.map((options) => join("jobs", { ...options, elastic: true })));
  t.after(() => Promise.all(all.map((cluster) => cluster.leave())));
  await Promise.all(all.map((cluster) => cluster.ready()));
  await until(t, () => all.every(({ seat }) => seat));
  return all;
}

test("a cluster of one grows when its list of peers does", LIMIT, async (t) => {
  const { peers, data, secret } = await settings();
  const [alone] = await seated(t, { peers: peers[0], data: `${data}/0`, secret });
  await alone.put("kept", 1);
  await alone.leave();

  const each = peers.map((listen, index) => ({ peers, listen, data: `${data}/${index}`, secret }));
  const [first, second] = await seated(t, ...each);
  assert.equal((await second.status()).clusterSize, 3);
  await first.leave();
  assert.equal(await second.lock("job", async () => (await second.get("kept")).value), 1);
});

test("instances in memory scale to one and back", LIMIT, async (t) => {
  const options = { ...(await settings()), data: undefined, memory: true };
  const [last, ...leavers] = await seated(t, options, options, options);
  await last.put("before", 1);
  await Promise.all(leavers.map((cluster) => cluster.leave()));
  await last.put("alone", 2);
  assert.equal((await last.status()).clusterSize, 1);

  const [heir] = await seated(t, options, options);
  assert.equal((await heir.status()).clusterSize, 3);
  await last.leave();
  assert.deepEqual([(await heir.get("before")).value, (await heir.get("alone")).value], [1, 2]);
});
