// Records a binary's instance directories, stored session grace, ticket and passes. It listens on 127.0.0.1:7401-7404.
//
//     node web/tests/instances/record_native.mjs BINARY tests/compat/fixtures/COMMIT

import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, resolve } from "node:path";
import { promisify } from "node:util";

import { until } from "./support.mjs";

const [binary, out] = process.argv.slice(2, 4).map((path) => resolve(path));
const commit = basename(out);
process.chdir(fs.mkdtempSync(`${tmpdir()}/paxoskv-`));
process.on("exit", () => fs.rmSync(process.cwd(), { recursive: true }));

const address = (number) => `127.0.0.1:${7400 + number}`;
const numbers = (count) => Array.from({ length: count }, (_, index) => index + 1);
const addresses = (count) => numbers(count).map(address).join();
const eventually = (attempt) => until({}, () => attempt().catch(() => false));

const run = async (...words) => (await promisify(execFile)(binary, words)).stdout.trim();
const cli = (...words) => run(...words, "--at", address(1));
const json = async (...words) => JSON.parse(await cli(...words, "--json"));
const stores = async () => (await cli("seats", "--json")).split("\n").map((line) => JSON.parse(line).store);
const hasSeats = (count) => eventually(async () => (await cli("status")).includes(`${count} of ${count}`));
const isReady = (number) => eventually(async () => (await fetch(`http://${address(number)}/readyz`)).ok);

async function http(method, path) {
  const response = await fetch(`http://${address(1)}${path}`, { method });
  assert(response.ok, `${method} ${path}: ${response.status}`);
  return response.status === 204 ? undefined : response.json();
}

function launch(...words) {
  const child = spawn(binary, words, { stdio: ["pipe", "ignore", "inherit"] });
  process.on("exit", () => child.kill("SIGKILL"));
  const exited = once(child, "exit");
  return { stop: (signal = "SIGKILL") => (child.kill(signal), exited) };
}

const kill = (processes) => Promise.all(processes.map(({ stop }) => stop()));

/** Starts the instances one after the other, so that each gets the directory with its number. */
async function start(count, ...flags) {
  const instances = [];
  for (const number of numbers(count)) {
    const place = ["--peers", addresses(count), "--listen", address(number), "--data", commit];
    instances.push(launch("node", "--cluster", "bar", ...place, ...flags));
    await eventually(() => fetch(`http://${address(number)}/healthz`));
  }
  await Promise.all(numbers(count).map(isReady));
  return instances;
}

const KEYS = ["plain", "long", "mutable", "put again"];

async function putKeys() {
  await cli("put", "plain", JSON.stringify({ n: 1, text: "grüße" }));
  await cli("put", "long", "x".repeat(5000));
  for (const value of ["0", "1", "2"]) await cli("set", "mutable", value);
  await cli("put", "put again", "first", "--erasable");
  await cli("erase", "put again");
  await cli("put", "put again", "second", "--erasable");
}

async function take(name, options = "") {
  const { token, session } = await http("POST", `/v1/locks/${name}?ttl=1h&wait=30s${options}`);
  return { token, session, ttl_ms: 3_600_000 };
}

/** Takes locks, which outlast neither a recovery nor a restore, and returns what the cluster then has. */
async function describe() {
  const keys = [];
  for (const key of KEYS) {
    const { value, generation, revision } = await json("get", key);
    keys.push({ key, bucket: null, value, generation, revision });
  }
  const { generation } = await json("put", "erased", "1", "--erasable");
  await cli("erase", "erased");
  keys.push({ key: "erased", bucket: null, vacant: true, generation: generation + 1 });
  const job = await take("job");
  await http("DELETE", `/v1/locks/job?session=${job.session}`);
  const holders = [await take("pool", "&limit=2"), await take("pool", "&limit=2")];
  const [lock, held] = [{ name: "job", last_token: job.token }, { name: "held", ...(await take("held")) }];
  return { cluster: "bar", keys, lock, held, counted: { name: "pool", limit: 2, holders }, stores: await stores() };
}

async function archive(name, expected, processes) {
  await kill(processes);
  fs.writeFileSync(`${commit}/expected.json`, JSON.stringify(expected));
  execFileSync("tar", ["-czf", `${out}/${name}.tar.gz`, commit]);
  fs.rmSync(commit, { recursive: true });
}

/** Three seats and a spare. */
async function plain() {
  const instances = await start(4);
  await putKeys();
  await cli("backup", "backup");
  await archive("instances", await describe(), instances);
}

/** One of three leaves with its directory, so one seat and a spare remain. */
async function elastic() {
  const instances = await start(3, "--elastic");
  await putKeys();
  await instances[2].stop("SIGTERM");
  fs.rmSync(`${commit}/3`, { recursive: true });
  await hasSeats(1);
  await Promise.all([1, 2].map(isReady));
  await archive("elastic", await describe(), instances);
}

/** The first of three recovers alone. The second's directory keeps a seat of the old cluster. */
async function recovered() {
  const instances = await start(3);
  await instances[2].stop();
  // With two seats left, every write reaches the survivor's store.
  await putKeys();
  await instances[1].stop();
  fs.rmSync(`${commit}/3`, { recursive: true });
  await eventually(() => cli("recover", "--cluster", "bar", "--yes").then(() => true));
  await archive("recovered", await describe(), instances);
}

/** The backup of `plain`, without the resize that should follow: one seat and two spares. */
async function restored() {
  await run("restore", "backup", "--data", `${commit}/1`);
  const instances = await start(3);
  await archive("restored", await describe(), instances);
}

const fixedSeat = (seat, ...flags) => {
  const others = numbers(3).filter((other) => other !== seat).map(address).join();
  const place = ["--listen", address(seat), "--join", others, "--data", `${commit}/${seat}`];
  return launch("node", String(seat), "--cluster", "bar", "--cluster-size", "3", ...place, ...flags);
};

/** Three fixed seats with a long grace, and a lock without a TTL whose holder is killed after them. */
async function grace() {
  const seats = numbers(3).map((seat) => fixedSeat(seat, "--session-grace", "1h"));
  await hasSeats(3);
  const holder = launch("lock", "held", "--at", addresses(3), "--", "cat");
  const holders = async () => (await http("GET", "/v1/locks?consistent")).locks;
  await eventually(async () => (await holders()).length > 0);
  const [{ token, session }] = await holders();
  await archive("grace", { cluster: "bar", grace_ms: 3_600_000, held: { token, session } }, seats);
  await holder.stop();
}

async function credentials() {
  const secret = "a secret that is only for fixtures";
  fs.writeFileSync("secret", secret, { mode: 0o600 });
  const seats = numbers(3).map((seat) => fixedSeat(seat, "--secret-file", "secret"));
  await Promise.all(numbers(3).map(isReady));
  const ticket = (...flags) => run("ticket", "--at", addresses(3), "--secret-file", "secret", ...flags);
  const passes = {
    full: await ticket("--for", "200years"),
    read_config: await ticket("--read-only", "--prefix", "config/", "--for", "200years"),
    bucket_team: await ticket("--bucket", "team", "--for", "200years"),
    expired: await ticket("--for", "1s"),
    metrics: await ticket("--metrics", "--for", "200years"),
  };
  const all = { cluster: "bar", secret, ticket: await ticket(), passes };
  fs.writeFileSync(`${out}/credentials.json`, `${JSON.stringify(all, null, 2)}\n`);
  await kill(seats);
}

for (const scenario of [plain, elastic, recovered, restored, grace, credentials]) await scenario();
