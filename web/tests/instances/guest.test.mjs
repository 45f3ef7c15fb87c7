// An instance beside an application that uses up threads or descriptors, and on disks that take no writes.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { join } from "../../pkg/node.js";
import { settings } from "./support.mjs";

const LIMIT = { timeout: 120_000 };

/** Runs a scenario of `guest.mjs`, after a shell command that has the data directory as `$DATA`. */
async function scenario(t, name, { setup = "true" } = {}) {
  const options = await settings(1);
  const program = [process.execPath, fileURLToPath(new URL("guest.mjs", import.meta.url)), name];
  const shell = ["sh", "-c", `${setup} && exec "$@"`, "sh", ...program];
  const [command, ...values] = setup.includes("mount") ? ["unshare", "--map-root-user", "--mount", ...shell] : shell;
  const env = { ...process.env, UV_THREADPOOL_SIZE: "4", DATA: options.data, OPTIONS: JSON.stringify(options) };
  return promisify(execFile)(command, values, { env, signal: t.signal, killSignal: "SIGKILL" });
}

test("an instance starts, locks and leaves while the thread pool is blocked", LIMIT, async (t) => {
  const { stdout } = await scenario(t, "blockedPool", { setup: 'mkfifo "$DATA/pipe"' });
  assert.equal(stdout, "locked\n");
});

test("an instance outlasts a lack of descriptors", LIMIT, async (t) => {
  const { stdout } = await scenario(t, "noDescriptors", { setup: "ulimit -n 128" });
  assert.equal(stdout, "locked\n");
});

test("a read-only disk is named", LIMIT, async (t) => {
  const { stdout } = await scenario(t, "nested", { setup: 'mount -t tmpfs -o ro none "$DATA"' });
  assert.match(stdout, /^Storage: cannot use .*: the disk is read-only: set options.data/);
});

test("a full disk is named, and writes go on once it has space", LIMIT, async (t) => {
  const { stdout, stderr } = await scenario(t, "fullDisk", { setup: 'mount -t tmpfs -o size=16m none "$DATA"' });
  assert.equal(stdout, "written\n");
  assert.match(stderr, /the disk of .* is full: [^]* has space again/);
});

test("one damaged directory stops only one instance", LIMIT, async (t) => {
  t.mock.method(console, "warn", () => {});
  const damages = {
    "node-1/instance": () => "not a record",
    "node-1/store/log-*": (bytes) => bytes.fill(7, 600, 700),
  };
  for (const [file, damage] of Object.entries(damages)) {
    const options = await settings();
    const first = [];
    for (let n = 0; n < 3; n++) first.push(await join("damaged", options));
    await Promise.all(first.map((instance) => instance.ready()));
    await first[0].put("kept", "value");
    await Promise.all(first.map((instance) => instance.leave()));
    const log = fs.readdirSync(`${options.data}/node-1/store`).find((name) => name.startsWith("log-"));
    const path = `${options.data}/${file.replace("log-*", log)}`;
    fs.writeFileSync(path, damage(fs.readFileSync(path)));

    // A damaged store is found only when it is opened, so its first instance stops and is restarted.
    if (file.includes("store")) assert.match((await (await join("damaged", options)).closed).message, /is damaged/);
    const others = [await join("damaged", options), await join("damaged", options)];
    assert.equal((await others[0].get("kept")).value, "value");
    const failure = await join("damaged", options).then(({ closed }) => closed, (error) => error);
    assert.deepEqual([failure.code, failure.message.includes("node-1")], ["Storage", true]);
    await Promise.all(others.map((instance) => instance.leave()));
  }
});

test("an empty directory does not take the place of one that has failed", LIMIT, async (t) => {
  t.mock.method(console, "warn", () => {});
  const options = await settings(1);
  const using = async (work) => {
    const cluster = await join("troubled", options);
    return work(cluster).finally(() => cluster.leave());
  };
  await using((cluster) => cluster.put("kept", "value").then(() => cluster.ready()));
  fs.mkdirSync(`${options.data}/node-2`);
  fs.writeFileSync(`${options.data}/node-1/failed`, "");
  assert.equal((await using((cluster) => cluster.get("kept")))?.value, "value");
  fs.writeFileSync(`${options.data}/node-1/instance`, "not a record");
  await assert.rejects(using((cluster) => cluster.get("kept")), { code: "Storage", message: /node-1/ });
});
