// Runs workerd and native nodes as child processes, which end with the test.

import { execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { buildSync } from "esbuild";

export const path = (relative) => fileURLToPath(new URL(relative, import.meta.url));
export const run = promisify(execFile);
export const SECRET = "a secret that only the tests use";
export const TOKEN = "a token";

const PROGRAM = process.env.PAXOSKV_TEST_PROGRAM ?? path("../../../target/debug/paxoskv");
const TIMEOUT = 90_000;

const root = mkdtempSync(`${tmpdir()}/paxoskv-workerd-`);
const children = new Set();
process.on("SIGTERM", () => process.exit(1));
process.on("exit", () => {
  children.forEach((child) => child.kill("SIGKILL"));
  rmSync(root, { recursive: true, force: true, maxRetries: 5 });
});

export const newDirectory = () => mkdtempSync(`${root}/`);

function launch(...command) {
  const child = spawn(...command).on("close", () => children.delete(child));
  children.add(child);
  return child;
}

async function kill(child) {
  if (!children.has(child)) return;
  child.kill("SIGKILL");
  await once(child, "close");
}

export const killAll = () => Promise.all([...children].map(kill));

/** Repeats a function until it no longer throws. */
export async function eventually(attempt) {
  for (const end = Date.now() + TIMEOUT; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

/** Bundles a Worker as `worker.js` and its WebAssembly, and returns their directory. */
export function bundle(entry) {
  const outdir = newDirectory();
  const output = { outdir, format: "esm", loader: { ".wasm": "copy" }, external: ["cloudflare:*"] };
  buildSync({ entryPoints: { worker: entry }, bundle: true, ...output });
  return outdir;
}

export class Runtime {
  /** Everything that workerd has printed. */
  log = "";
  directory = newDirectory();
  #child;

  constructor(bundled, settings = {}) {
    this.settings = { bundled, date: "2026-12-01", flags: [], v8Flags: [], env: {}, sql: true, ...settings };
  }

  #configuration() {
    const { bundled, date, flags, v8Flags, env, sql } = this.settings;
    const text = JSON.stringify;
    const module = (name, kind) => `(name = "${name}", ${kind} = embed "${bundled.replace(root, "..")}/${name}")`;
    const files = readdirSync(bundled, { recursive: true }).filter((name) => /\.(js|wasm)$/.test(name));
    const mainFirst = new Set(["worker.js", ...files]);
    const modules = [...mainFirst].map((name) => module(name, name.endsWith(".js") ? "esModule" : "wasm"));
    const variables = Object.entries(env).map(([name, value]) => `(name = "${name}", json = ${text(text(value))})`);
    return `using Workerd = import "/workerd/workerd.capnp";
      const config :Workerd.Config = (
        v8Flags = ${text(["--expose-gc", ...v8Flags])},
        sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
        services = [
          (name = "disk", disk = (path = "store", writable = true)),
          (name = "internet", network = (allow = ["127.0.0.1/32"])),
          (name = "main", worker = (
            modules = [${modules}],
            compatibilityDate = "${date}", compatibilityFlags = ${text(flags)},
            durableObjectNamespaces = [(className = "Vote", uniqueKey = "Vote", enableSql = ${sql})],
            durableObjectStorage = (localDisk = "disk"),
            bindings = [${['(name = "SEATS", durableObjectNamespace = "Vote")', ...variables]}]))]);`;
  }

  async start() {
    mkdirSync(`${this.directory}/store`, { recursive: true });
    writeFileSync(`${this.directory}/config.capnp`, this.#configuration());
    const options = { cwd: this.directory, stdio: ["ignore", "pipe", "pipe", "pipe"] };
    const workerd = createRequire(path(this.settings.installedIn ?? "./"))("workerd").default;
    const child = (this.#child = launch(workerd, ["serve", "config.capnp", "--verbose", "--control-fd=3"], options));
    for (const output of [child.stdout, child.stderr]) output.on("data", (data) => (this.log += data));
    const listening = await new Promise((resolve, reject) => {
      child.stdio[3].once("data", resolve);
      child.on("close", () => reject(new Error(`workerd has exited: ${this.log}`)));
    });
    this.url = `http://127.0.0.1:${JSON.parse(listening).port}`;
    return this;
  }

  kill() {
    return kill(this.#child);
  }

  /** Resolves to the JSON of a successful response. */
  async request(method, route, body) {
    const headers = { Authorization: `Bearer ${TOKEN}`, Connection: "close" };
    const response = await fetch(this.url + route, { method, body, headers, signal: AbortSignal.timeout(TIMEOUT) });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`, { cause: this.log.slice(-2000) });
    return response.json();
  }
}

/** Ports are below the ephemeral range, so that no connection takes one while its node is down. */
let nextPort = randomInt(10_000, 19_000);

async function freeAddress() {
  const port = nextPort++;
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}

/** Native nodes in seats 1 and 2 of three. */
export class Nodes {
  #directory = newDirectory();
  #addresses;
  #children = [];

  static async start(seats = [1, 2]) {
    const nodes = new Nodes();
    nodes.#addresses = [await eventually(freeAddress), await eventually(freeAddress)];
    writeFileSync(`${nodes.#directory}/secret`, SECRET, { mode: 0o600 });
    seats.forEach((seat) => nodes.start(seat));
    return nodes;
  }

  /** The options that join them. A busy machine must not cost a member its sessions. */
  get options() {
    return { ws: this.#addresses.map((address) => `ws://${address}`), secret: SECRET, sessionGrace: 60_000 };
  }

  start(seat) {
    const links = ["--listen", this.#addresses[seat - 1], "--join", this.#addresses[2 - seat]];
    const command = ["node", seat, "--data", seat, "--secret-file=secret", "--session-grace=60s", ...links];
    this.#children[seat] = launch(PROGRAM, command, { cwd: this.#directory, stdio: "ignore" });
  }

  kill(seat) {
    return kill(this.#children[seat]);
  }

  /** Restores the bytes of a backup, and starts the new cluster's only seat. */
  async restore(backup) {
    writeFileSync(`${this.#directory}/backup`, backup);
    await run(PROGRAM, ["restore", "backup", "--data=1"], { cwd: this.#directory });
    this.start(1);
  }

  /** Runs the CLI at seat 1, and resolves to its output. */
  async cli(...command) {
    const options = ["--at", this.#addresses[0], "--secret-file=secret"];
    const env = { ...process.env, PAXOSKV_TIMEOUT: "60s" };
    return (await run(PROGRAM, [...command, ...options], { cwd: this.#directory, env })).stdout.trim();
  }
}
