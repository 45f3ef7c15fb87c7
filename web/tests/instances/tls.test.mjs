// The option `tls`.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";

import { WebSocket } from "ws";

import { join } from "../../pkg/node.js";
import { cli, startNative } from "./native.mjs";
import { RUNTIMES, run, settings, until } from "./support.mjs";

const LIMIT = { timeout: 120_000 };
const { data: files } = await settings(0);
let serial = 0;

/** Without an `issuer`, the certificate is self-signed and an authority's. With 0 `days`, it expires at once. */
function certificate({ hosts = [], issuer, days = 90 } = {}) {
  const name = `${files}/${++serial}`;
  const [cert, key] = [`${name}.pem`, `${name}.key`];
  const openssl = (input, ...words) => execFileSync("openssl", words.flat(), { input, stdio: "pipe" });
  const names = hosts.map((host) => `${/^\d/.test(host) ? "IP" : "DNS"}:${host.split(":")[0]}`).join();
  const request = "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc".split(" ");
  request.push("-subj", `/CN=${serial}`, "-keyout", key, ...(names ? ["-addext", `subjectAltName=${names}`] : []));
  const output = ["-days", String(days), "-out", cert];
  if (!issuer) return (openssl("", request, "-x509", output), { cert, key });
  const signing = ["x509", "-req", "-copy_extensions", "copy", "-CA", issuer.cert, "-CAkey", issuer.key];
  openssl(openssl("", request), signing, output);
  return { cert, key, ca: issuer.cert };
}

const issuer = certificate({ days: 3650 });
const flagsOf = ({ cert, key, ca }) => ["--tls-cert", cert, "--tls-key", key, "--ca-file", ca];
const metric = (cluster, name) => Number(new RegExp(`^paxoskv_${name} (.*)`, "m").exec(cluster.metrics())[1]);

async function start(t, options) {
  const cluster = await join("jobs", { ...options, data: undefined, memory: true });
  t.after(() => cluster.leave());
  return cluster;
}

/** Returns a function that waits for a warning. */
function warnings(t) {
  const { mock } = t.mock.method(console, "warn", () => {});
  return (pattern) => until(t, () => mock.calls.some((call) => pattern.test(call.arguments[0])));
}

function addressOf(text) {
  const [host, port] = text.split(":");
  return { host, port: Number(port) };
}

test("Node, Deno, Bun and a native instance form one cluster, which the CLI reaches", LIMIT, async (t) => {
  const options = await settings(4);
  const [first, ...rest] = options.peers;
  const tlsAt = (address) => certificate({ hosts: [address], issuer });
  startNative(t, options, "--listen", first, "--cluster-size", "4", ...flagsOf(tlsAt(first)));
  const all = Object.values(RUNTIMES).map((runtime, index) => {
    const listen = rest[index];
    return run(t, { ...options, data: undefined, memory: true, clusterSize: 4, listen, tls: tlsAt(listen) }, runtime);
  });
  for (const [index, { ask }] of all.entries()) {
    assert.equal(await ask("count"), index + 1);
    assert.equal(await cli(options, "get", "count", "--at", rest[index], "--ca-file", issuer.cert), `${index + 1}\n`);
  }
  await assert.rejects(cli(options, "get", "count", "--at", rest[0], "--timeout", "3s"), /requires TLS/);
  const observer = await start(t, { ...options, tls: { ca: issuer.cert } });
  await until(t, async () => (await observer.status()).seats.every(({ state }) => state === "connected"));
  all[2].child.stdin.end();
  assert.deepEqual(await all[2].exited, [0, null]);
});

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  test(`a self-signed certificate for the shared name is enough in ${name}`, LIMIT, async (t) => {
    const tls = certificate({ hosts: ["localhost"] });
    assert.equal(await run(t, { peers: "localhost:0", memory: true, tls }, runtime).ask("count"), 1);
  });

  test(`the limits on strangers cover the handshake in ${name}`, LIMIT, async (t) => {
    const options = await settings(1);
    const tls = certificate({ hosts: options.peers, issuer });
    const { address } = await run(t, { ...options, tls }, runtime).ask("ready");
    const closings = Array.from({ length: 100 }, (_, index) => {
      const socket = connect(addressOf(address)).on("error", () => {});
      t.after(() => socket.destroy());
      if (index % 2) socket.write(Uint8Array.of(22, 3, 1));
      return new Promise((closed) => socket.resume().once("close", () => closed(index)));
    });
    // The oldest ones are spared, so the timeout would close one of those first.
    assert((await Promise.any(closings)) >= 10);
    const stranger = new WebSocket(`wss://${address}/ws`, { ca: readFileSync(issuer.cert) });
    await once(stranger, "open");
    stranger.on("error", () => {}).send(Buffer.alloc(1 << 20));
    assert.equal((await once(stranger, "close"))[0], 1006);
    assert.equal((await (await start(t, { ...options, tls })).put("key", 1)).won, true);
  });
}

const UNSHARE = ["--map-root-user", "--net", "--mount"];
const skip = spawnSync("unshare", [...UNSHARE, "true"]).status !== 0 && "needs Linux namespaces";

for (const [title, names] of [
  ["a certificate for the shared DNS name is accepted at each IP address", ["app.test"]],
  ["listed names need no IP address in the certificate", ["a.test", "b.test", "c.test"]],
]) {
  test(title, { ...LIMIT, skip }, async (t) => {
    const options = { ...(await settings(0)), peers: names.map((name) => `${name}:7401`) };
    const hosts = `${options.data}/hosts`;
    writeFileSync(hosts, [0, 1, 2].map((index) => `127.0.0.${index + 2} ${names[index] ?? names[0]}\n`).join(""));
    const setup = 'PATH=$PATH:/usr/sbin:/sbin && ip link set lo up && mount --bind "$0" /etc/hosts && exec "$@"';
    const runtime = ["unshare", ...UNSHARE, "--pid", "--kill-child", "sh", "-c", setup, hosts, ...RUNTIMES.Node];
    const tls = certificate({ hosts: names, issuer });
    assert.equal(await run(t, { ...options, tls, flags: flagsOf(tls) }, runtime, "named.mjs").next(), 1);
  });
}

test("an instance names each mismatch, and accepts none", LIMIT, async (t) => {
  const warned = warnings(t);
  const options = await settings(6);
  const { peers } = options;
  const all = await Promise.all(
    [
      certificate({ hosts: peers, issuer }),
      certificate({ hosts: peers, issuer: certificate() }),
      undefined,
      certificate({ hosts: peers, issuer, days: 0 }),
      certificate({ hosts: ["other.invalid"], issuer }),
      { ...certificate({ hosts: peers, issuer: certificate() }), ca: issuer.cert },
    ].map((tls, index) => start(t, { ...options, tls, listen: peers[index] })),
  );
  const says = (who, about, why) => until(t, () => all[who].readiness().message.includes(`${peers[about]} (${why}`));
  await says(0, 1, "its certificate is not trusted");
  await says(0, 2, "it does not use TLS");
  await says(2, 0, "it answers with status 400: if it uses TLS");
  await says(0, 3, "its certificate or an issuer's has expired");
  await says(0, 4, "its certificate is not valid for this address");
  for (const why of [/reject.*has expired/, /reject.*none of this/, /reject.*issuer is not trusted/]) await warned(why);
  assert.deepEqual([0, 1, 3, 4, 5].map((index) => metric(all[index], "certificate_valid")), [1, 1, 0, 0, 0]);
  assert.deepEqual(all.filter((cluster) => cluster.readiness().ready), []);
});

test("wrong files are refused", LIMIT, async (t) => {
  const good = certificate({ hosts: ["localhost"], issuer });
  const [cert, key] = [readFileSync(good.cert, "utf8"), readFileSync(good.key, "utf8")];
  const withTls = (tls) => start(t, { peers: "localhost:0", tls });
  for (const [tls, message] of [
    [true, /options.tls: expected an object/],
    [{}, /both `cert` and `key`/],
    [{ cert: good.cert, ca: good.ca }, /both `cert` and `key`/],
    [{ ...good, passphrase: "x" }, /options.tls.passphrase: not an option/],
    [{ ...good, ca: `${files}/missing` }, /options.tls.ca: cannot use .*missing: ENOENT/],
    [{ ...good, ca: "/dev/zero" }, /options.tls.ca: .*less than 4 MiB/],
    [{ ...good, cert: good.key }, /options.tls.cert: .*has no certificate/],
    [{ ...good, cert: cert.slice(0, 200) }, /truncated or damaged/],
    [{ ...good, key: issuer.key }, /options.tls.key: .*does not match/],
    [{ ...good, key: key.slice(0, 100) }, /^options.tls.key: it has no intact private key/],
  ]) {
    await assert.rejects(withTls(tls), { code: "InvalidArgument", message });
  }
  const joined = `\ufeff${readFileSync(certificate().cert, "utf8").trim()}${readFileSync(good.ca)}`;
  await (await withTls({ cert, key: Buffer.from(key), ca: joined.replaceAll("\n", "\r\n  ") })).ready();
});

test("a renewed certificate is used, and a bad one is not", LIMIT, async (t) => {
  const warned = warnings(t);
  const [tls, renewed, expired] = [90, 200, 0].map((days) => certificate({ hosts: ["localhost"], issuer, days }));
  const cluster = await start(t, { peers: "localhost:0", tls });
  const expiry = Date.parse(new X509Certificate(readFileSync(renewed.cert)).validTo) / 1000;
  const install = (from) => ["cert", "key"].forEach((name) => copyFileSync(from[name], tls[name]));
  async function served() {
    const socket = connectTls({ ...addressOf(cluster.address), servername: "localhost", ca: readFileSync(tls.ca) });
    await once(socket, "secureConnect");
    const { valid_to: end } = socket.getPeerCertificate();
    socket.destroy();
    return Date.parse(end) / 1000;
  }

  await cluster.lock("job", async ({ signal }) => {
    install(renewed);
    await until(t, () => metric(cluster, "certificate_expiry_timestamp_seconds") === expiry);
    install(expired);
    await warned(/keeping the previous certificate: .*expired/);
    writeFileSync(tls.key, "");
    await warned(/keeping the previous certificate: .*private key/);
    assert.deepEqual([await served(), metric(cluster, "certificate_valid")], [expiry, 0]);
    install(renewed);
    await until(t, () => metric(cluster, "certificate_valid") === 1);
    assert.equal(signal.aborted, false);
  });
});
