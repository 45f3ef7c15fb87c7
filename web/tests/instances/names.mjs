// The scenarios of `lookup.test.mjs`, with a DNS server. The files in `data` are mounted over those in /etc.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { subscribe } from "node:diagnostics_channel";
import dns from "node:dns/promises";
import { once } from "node:events";
import { openSync, read, writeFileSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { lookup } from "../../pkg/node/lookup.js";

const { data, scenario } = JSON.parse(process.env.OPTIONS);
const configure = (file, text) => writeFileSync(`${data}/${file}`, `${text}\n`);

/** IPv4 addresses by name. Queries for names that start with "hang" get no reply. */
const records = new Map();

const server = createSocket("udp4").on("message", (query, { port, address }) => {
  const labels = [];
  let at = 12;
  for (; query[at] > 0; at += query[at] + 1) labels.push(query.toString("latin1", at + 1, at + 1 + query[at]));
  const name = labels.join(".").toLowerCase();
  if (name.startsWith("hang")) return;
  const ips = query.readUInt16BE(at + 1) === 1 ? (records.get(name) ?? []) : [];
  const header = [query[0], query[1], 0x85, records.has(name) ? 0x80 : 0x83, 0, 1, 0, ips.length, 0, 0, 0, 0];
  const answers = ips.flatMap((ip) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...ip.split(".").map(Number)]);
  server.send(Buffer.from([...header, ...query.subarray(12, at + 5), ...answers]), port, address);
});
await once(server.bind(53, "127.0.0.1"), "listening");

/** Makes every thread of the pool read from an empty pipe. Returns a function that frees them. */
function fillPool() {
  execFileSync("mkfifo", [`${data}/pipe`]);
  const [pipe, jobs] = [openSync(`${data}/pipe`, "r+"), 128];
  for (let job = 0; job < jobs; job++) read(pipe, Buffer.alloc(1), 0, 1, null, () => {});
  return () => writeSync(pipe, Buffer.alloc(jobs));
}

const bySystem = async (name) => (await dns.lookup(name, { all: true })).map(({ address }) => address);

const SCENARIOS = {
  async fullPool() {
    records.set("known.test", ["127.0.2.1"]).set("new.test", ["127.0.2.2"]);
    await lookup("known.test");
    const free = fillPool();
    const first = lookup("new.test");
    assert.deepEqual(await lookup("known.test"), ["127.0.2.1"]);
    records.set("known.test", ["127.0.3.1"]);
    free();
    assert.deepEqual(await first, ["127.0.2.2"]);
    while ((await lookup("known.test"))[0] !== "127.0.3.1") await sleep(10);
    records.delete("known.test");
    while ((await lookup("known.test").catch(({ code }) => code)) !== "ENOTFOUND") await sleep(10);
  },

  async hangingServer() {
    records.set("database.test", ["127.0.2.1"]).set("peer.test", ["127.0.2.2"]);
    await lookup("peer.test");
    const system = dns.lookup;
    let calls = 0;
    dns.lookup = (name, options) => ((calls += Number(name.startsWith("hang"))), system(name, options));
    const hanging = Array.from({ length: 24 }, (_, n) => lookup(`hang${n % 8}.test`).catch(() => {}));
    await once(server, "message");
    const others = Promise.all([bySystem("database.test"), lookup("peer.test")]);
    assert.deepEqual(await Promise.race([others, ...hanging]), [["127.0.2.1"], ["127.0.2.2"]]);
    assert.equal(calls, 1);
  },

  async cluster() {
    const { join } = await import("../../pkg/node.js");
    const { dial } = await import("../../pkg/node/socket.js");
    const sockets = [];
    subscribe("net.client.socket", ({ socket }) => sockets.push(socket));
    const peers = [1, 2, 3].map((n) => (records.set(`app${n}.two.test`, [`127.0.2.${n}`]), `app${n}:7401`));
    const all = await Promise.all(peers.map(() => join("jobs", { peers, data: `${data}/stores` })));
    await Promise.all(all.map((cluster) => cluster.ready()));
    const lockAtEach = () => Promise.all(all.map((cluster) => cluster.lock("job", { ttl: 60_000 }, Boolean)));
    fillPool();
    assert.deepEqual(await lockAtEach(), [true, true, true]);
    const broken = sockets.splice(0).map((socket) => socket.destroy());
    assert.notEqual(broken.length, 0);
    assert.deepEqual(await lockAtEach(), [true, true, true]);
    assert(sockets.some((socket) => socket.bytesRead > 0), "no instance has connected again");
    // Instances may have dialled each other's IP addresses instead.
    await new Promise((onopen, onclose) => Object.assign(dial(`ws://${peers[0]}/ws`), { onopen, onclose }));
  },
};

configure("nsswitch.conf", "hosts: files dns");
// The test ends this process, which cannot exit while its pool is full.
console.log(JSON.stringify(await SCENARIOS[scenario]().then(() => "passed", (error) => error.stack ?? error)));
