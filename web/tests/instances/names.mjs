// The scenarios of `lookup.test.mjs`, with a DNS server. The files in `data` are mounted over those in /etc.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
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
    configure("hosts", "127.0.0.1 both\n::1 both\n127.0.1.1 other Listed # short\n127.0.1.2 listed.example");
    records.set("listed.one.test", ["127.0.2.1"]);
    records.set("short.two.test", ["127.0.2.2", "127.0.2.3"]).set("short", ["127.0.2.4"]);
    records.set("dotted.name", ["127.0.2.5"]).set("dotted.name.one.test", ["127.0.2.6"]);
    records.set("app.svc.one.test", ["127.0.2.7"]).set("app.cluster.local", ["127.0.2.8"]);
    const names = ["both", "listed", "short", "short.", "dotted.name", "app.svc", "app.cluster.local"];
    const expected = await Promise.all(names.map(bySystem));
    fillPool();
    assert.deepEqual(await Promise.all(names.map(lookup)), expected);
    records.set("short.two.test", ["127.0.3.1"]).delete("dotted.name");
    assert.deepEqual(await lookup("short"), ["127.0.3.1"]);
    assert.deepEqual(await lookup("dotted.name"), ["127.0.2.6"]);
    records.delete("app.svc.one.test");
    await assert.rejects(lookup("app.svc"), { code: "ENOTFOUND" });
  },

  async hangingServer() {
    records.set("database.test", ["127.0.2.1"]).set("peer.test", ["127.0.2.2"]);
    const system = dns.lookup;
    let calls = 0;
    dns.lookup = (name, options) => ((calls += Number(name === "hang0.test")), system(name, options));
    const hanging = Array.from({ length: 24 }, (_, n) => lookup(`hang${n % 8}.test`).catch(() => {}));
    await once(server, "message");
    const others = Promise.all([bySystem("database.test"), lookup("peer.test")]);
    assert.deepEqual(await Promise.race([others, ...hanging]), [["127.0.2.1"], ["127.0.2.2"]]);
    assert.equal(calls, 1);
  },

  async otherSources() {
    // No such module is installed, but one that is could give other addresses than DNS.
    configure("nsswitch.conf", "hosts: files company dns");
    records.set("known.test", ["127.0.2.1"]).set("new.test", ["127.0.2.2"]);
    await lookup("known.test");
    const free = fillPool();
    records.set("known.test", ["127.0.3.1"]);
    const unknown = lookup("new.test");
    assert.deepEqual(await lookup("known.test"), ["127.0.2.1"]);
    records.set("new.test", ["127.0.3.2"]);
    free();
    assert.deepEqual(await unknown, ["127.0.3.2"]);
    while ((await lookup("known.test"))[0] !== "127.0.3.1") await sleep(10);
  },

  async cluster() {
    const { join } = await import("../../pkg/node.js");
    const peers = [1, 2, 3].map((n) => (records.set(`app${n}.two.test`, [`127.0.2.${n}`]), `app${n}:7401`));
    fillPool();
    const all = await Promise.all(peers.map(() => join("jobs", { peers, memory: true })));
    await Promise.all(all.map((cluster) => cluster.ready()));
  },
};

configure("nsswitch.conf", "hosts: files dns");
// The test ends this process, which cannot exit while its pool is full.
console.log(JSON.stringify(await SCENARIOS[scenario]().then(() => "passed", (error) => error.stack)));
