// Clients behind real nginx: with a plain `proxy_pass`, and with `packaging/nginx.conf`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";

import {
  LONG, connect, given, hangUp, increment, issue, listen, next, order, proxy, tokenOf, until, urls,
} from "./setup.mjs";

/** Starts nginx with the content of an `http` block, in which LISTEN stands for its address. */
async function nginx(config) {
  const [directory, probe] = [mkdtempSync(`${given.directory}/nginx-`), createServer()];
  const { host } = new URL(await listen(probe));
  await once(probe.close(), "close");
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path .;`).join(" ");
  const http = `access_log access.log; ${paths}\n${config.replace("LISTEN", host)}`;
  const main = "daemon off; master_process off; pid pid; error_log stderr emerg; events {}";
  writeFileSync(`${directory}/conf`, `${main} http { ${http} }`);
  // The shell stops nginx when its input ends, even if this process is killed.
  const script = 'nginx -e stderr -p "$0" -c conf & read -r line; kill $!';
  spawn("sh", ["-c", script, directory], { stdio: ["pipe", "ignore", "inherit"] }).unref();
  await until(() => existsSync(`${directory}/pid`));
  return { host, log: () => readFileSync(`${directory}/access.log`, "utf8") };
}

/** Starts the shipped configuration, with only the edits that its comments ask for. */
async function shipped(path, upstreams = urls) {
  const config = readFileSync(new URL("../../../../../packaging/nginx.conf", import.meta.url), "utf8")
    .replace(/(?<=server )[\d.]+(\d):7401/g, (_, seat) => new URL(upstreams[seat - 1]).host)
    .replace("listen 443", "listen LISTEN")
    .replace(/\/etc\/paxoskv\/(cert|key).pem/g, (_, file) => given[file])
    .replace('"~^/', `"~^${path}/`)
    .replace("location / {", `location ${path}/ {`);
  for (const [, host] of config.matchAll(/^ +server (\S+)/gm)) assert.match(host, /^127\.0\.0\.1:/);
  const { host, log } = await nginx(config);
  return { url: `https://${host}${path}`, log };
}

/** Checks that keys arrive unchanged, and that watches deliver. */
async function roundTrips(client, direct, bucket) {
  for (const key of ["a/b", "a//b", "/a", "a/", "../../../..", "a b?c#d%2F+é"]) {
    const states = client.watch(key, { bucket });
    assert.equal((await next(states)).vacant, true, key);
    await client.put(key, key, { bucket });
    assert.deepEqual([(await next(states)).value, (await direct.get(key, { bucket })).value], [key, key]);
    await states.return();
  }
}

export async function plainNginx() {
  const locations = `location / { proxy_pass ${urls[0]}; } location /kv/ { proxy_pass ${urls[0]}/; }`;
  const { host } = await nginx(`server { listen LISTEN; ${locations} }`);
  for (const path of ["", "/kv/"]) await roundTrips(connect(`http://${host}${path}`), connect(urls[1]), path);
}

/** Errors name their cause, and know whether a write was sent. */
async function wrongAddresses(secure) {
  const { host, port } = new URL(urls[0]);
  for (const [address, message] of [
    [secure.replace("127.0.0.1", "localhost"), /certificate/],
    [`https://${host}`, /wrong version number/],
    [host, /start the address with http/],
    [`localhost:${port}`, /start the address with http/],
  ]) {
    await assert.rejects(connect(address).put("k", 1), { code: "Closed", message, outcomeUnknown: false });
  }
}

export async function subPath() {
  const [{ url, log }, pass] = [await shipped("/kv"), issue("--for", "1h")];
  const [client, direct] = [url, urls[0]].map((address) => connect(address, { pass }));
  await roundTrips(client, direct);
  assert.equal(await client.lock("a//b", () => direct.lock("a//b", { ifAvailable: true }, Boolean)), false);
  assert.match(await (await fetch(`${url}/`)).text(), /<!doctype html>/i);
  await until(() => log().includes('/kv/v1/watches HTTP/1.1" 101'));
  assert(!log().includes(pass));
  await wrongAddresses(url);

  // A write that has reached a node is not repeated.
  const lossy = await proxy("PUT", hangUp);
  const unlucky = connect((await shipped("/kv", [lossy, lossy, lossy])).url, { pass });
  await assert.rejects(unlucky.set("once", 1), { status: 502, outcomeUnknown: true });
  assert.equal((await direct.get("once")).revision, 0);

  // One that has not goes to the next node, with its whole body.
  await order("kill", 3);
  const large = new Uint8Array(700_000).fill(7);
  for (const key of [1, 2, 3]) assert.deepEqual((await client.put(key, large)).value, large);
  for (const seat of [1, 2]) await order("kill", seat);
  await assert.rejects(client.get(1), { status: 502, message: /no node answered$/ });
}

export async function rollingRestart() {
  const [{ url }, pass] = [await shipped(""), issue("--for", "1h")];
  const [holder, rival, writer] = [1, 2, 3].map(() => connect(url, { pass }));
  await writer.set("n", 0);
  const seen = [holder.watch("n"), rival.watchPrefix("n")].map((states) => {
    const values = [];
    (async () => {
      for await (const { value } of states) values.push(value);
    })();
    return { values, states };
  });
  let [count, isRunning, waiter] = [0, true];
  const counting = (async () => {
    while (isRunning) assert.equal((await writer.update("n", increment, { timeout: LONG })).value, ++count);
  })();
  const progress = (target) => until(() => seen.every(({ values }) => values.at(-1) >= target));
  const isWhole = async (node) => {
    const status = await connect(node, { pass }).status().catch(() => {});
    return status?.quorum && status.seats.every(({ state }) => ["self", "connected"].includes(state));
  };

  const ttl = 10_000;
  const leading = await holder.election("e").campaign("holder", { ttl });
  await holder.lock("a", { ttl }, async (held) => {
    await holder.put("attached", 1, { session: held.session });
    waiter = rival.lock("a", tokenOf);
    // Every node is both stopped and killed, and the restarts outlast the TTL, so the lock depends on its renewals.
    for (let [turn, end] = [0, performance.now() + ttl]; turn < 6 || performance.now() < end; turn++) {
      await order(turn % 2 ? "kill" : "stop", (turn % 3) + 1);
      await progress(count + 2);
      await order("start", (turn % 3) + 1);
      for (const node of urls) await until(() => isWhole(node));
      assert.equal(await Promise.race([waiter, rival.lock("a", { ifAvailable: true }, Boolean)]), false);
    }
    assert.equal((await rival.get("attached")).value, 1);
  });
  assert.equal(await waiter, 1);
  leading.signal.throwIfAborted();
  assert.deepEqual(await rival.election("e").leader(), { value: "holder", generation: leading.fencingToken });
  await leading.release();
  isRunning = false;
  await counting;
  await progress(count);
  for (const { values, states } of seen) {
    assert(values.every((value, at) => at === 0 || value > values[at - 1]), "a state was repeated or out of order");
    await states.return();
  }
}
