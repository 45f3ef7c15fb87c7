// `metrics()` and `readiness()`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { startNative } from "./native.mjs";
import { readyz, settings, until } from "./support.mjs";

const LIMIT = { timeout: 120_000 };
const read = (path) => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");

const namesIn = (text) => new Set(text.match(/^paxoskv_\w+/gm));
const valueOf = (cluster, name) => Number(new RegExp(`^paxoskv_${name} (.*)`, "m").exec(cluster.metrics())[1]);

async function start(t, options) {
  const cluster = await join("jobs", options);
  t.after(() => cluster.leave());
  return cluster;
}

test("the metrics have the names of a native instance, in every role", LIMIT, async (t) => {
  const { data, peers } = await settings(4);
  const options = { peers, memory: true };
  startNative(t, { data, peers }, "--listen", peers[0]);
  const all = await Promise.all(peers.slice(1).map((listen) => start(t, { ...options, listen })));
  await Promise.all(all.map((cluster) => cluster.ready()));
  const observer = await start(t, options);
  await observer.put("key", "value");
  assert.deepEqual([all.filter(({ seat }) => !seat).length, observer.address], [1, undefined]);

  const scrape = async () => (await fetch(`http://${peers[0]}/metrics`)).text();
  await until(t, async () => namesIn(await scrape()).has("paxoskv_link_relayed"));
  const isShared = (name) => !/^paxoskv_(http_|queued_bytes$|dropped_frames_total$)/.test(name);
  const native = new Set([...namesIn(await scrape())].filter(isShared));
  const alerted = read("packaging/alerts.yml").match(/paxoskv_(?!certificate)\w+/g);
  assert.deepEqual(alerted.filter((name) => !native.has(name)), []);
  for (const cluster of [...all, observer]) {
    await until(t, () => valueOf(cluster, "seats_up") === 3 && namesIn(cluster.metrics()).has("paxoskv_link_relayed"));
    assert.deepEqual(namesIn(cluster.metrics()), native);
    const isSpare = cluster.address && !cluster.seat;
    await until(t, () => valueOf(cluster, "quorum") === (isSpare ? 0 : 1));
    assert.equal(valueOf(cluster, "cluster_size"), 3);
    assert(valueOf(cluster, "memory_bytes") > 0);
    if (cluster.seat) await until(t, () => valueOf(cluster, "store_bytes") > 0 && valueOf(cluster, "quota_bytes") > 0);
  }
  await Promise.all([...all, observer].map((cluster) => cluster.leave()));
});

test("the manual's server reports an instance with and without a quorum", LIMIT, async (t) => {
  const { peers } = await settings(2);
  const cluster = await start(t, { peers, memory: true });
  const [, code] = /```js\n(import { createServer }[^]*?)```/.exec(read("docs/operations/monitoring.md"));
  const { monitor } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  const server = monitor(cluster).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const own = { address: `127.0.0.1:${server.address().port}` };
  async function expect(readiness, quorum) {
    await until(t, async () => readiness.test(await readyz(own)));
    await until(t, async () => (await readyz(own)).trim() === (await readyz(cluster)).trim());
    const scrape = async () => (await fetch(`http://${own.address}/metrics`)).text();
    await until(t, async () => (await scrape()).includes(`\npaxoskv_quorum ${quorum}\n`));
  }

  await expect(/^503 .*waiting for/, 0);
  const other = await start(t, { peers, memory: true });
  await expect(/^200 .*2 of 2 seats/, 1);
  await other.leave();
  await expect(/^503 \[quorum:no\]/, 0);
  assert.match(other.readiness().message, /is leaving/);
  assert.equal(valueOf(other, "quorum"), 0);
});
