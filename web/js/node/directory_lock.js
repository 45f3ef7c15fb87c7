// Keeps two instances out of one directory.
//
// These runtimes cannot lock a file, so the lock is a Unix socket that accepts connections while its process lives. A
// dead process leaves its socket behind, and replacing that would be a race. So the next owner binds the next number.
// The lock only spreads instances over directories: `storage/files.js` fences off a second writer in any case.

import { createHash } from "node:crypto";
import { open, readdir, realpath, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";

import { ignore } from "../common/errors.js";

/** @typedef {{ release(): Promise<void> }} Lock */

/** The longest path of a socket on every system, in bytes, less the file's name. */
const MAX_PATH = 88;

/** @type {(directory: string) => Promise<Lock | undefined>} Resolves to `undefined` if another instance has it. */
export async function tryLock(directory) {
  if (process.platform === "win32") {
    const name = createHash("sha256").update(await realpath(directory)).digest("hex");
    return bind(`\\\\.\\pipe\\paxoskv-${name}`);
  }
  if (Buffer.byteLength(directory) <= MAX_PATH) return lockNext(directory);
  if (process.platform !== "linux") throw new Error(`its path is longer than ${MAX_PATH} bytes: choose a shorter one`);
  const handle = await open(directory, "r");
  const lock = await lockNext(`/proc/self/fd/${handle.fd}`).catch(async (error) => {
    await handle.close();
    throw error;
  });
  if (!lock) return handle.close().then(() => undefined);
  return { release: () => lock.release().then(() => handle.close()) };
}

/** @type {(directory: string) => Promise<Lock | undefined>} */
async function lockNext(directory) {
  const numbers = async () =>
    (await readdir(directory)).flatMap((name) => /^lock-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
  const path = (/** @type {number} */ number) => `${directory}/lock-${number}`;
  const earlier = await numbers();
  if ((await Promise.all(earlier.map((number) => isAlive(path(number))))).includes(true)) return undefined;
  const own = Math.max(0, ...earlier) + 1;
  const lock = await bind(path(own));
  if (!lock) return undefined;
  // This process may have been paused while others came and went.
  if ((await numbers()).some((number) => number !== own && !earlier.includes(number))) {
    return lock.release().then(() => undefined);
  }
  await Promise.all(earlier.map((number) => rm(path(number), { force: true })));
  return lock;
}

/** @type {(path: string) => Promise<boolean>} */
function isAlive(path) {
  return new Promise((resolve) => {
    const probe = connect(path, () => (probe.destroy(), resolve(true)));
    probe.on("error", (/** @type {NodeJS.ErrnoException} */ { code }) => resolve(code === "EAGAIN"));
  });
}

/** @type {(path: string) => Promise<Lock | undefined>} */
function bind(path) {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.on("error", ignore).destroy());
    const release = () => new Promise((closed) => server.close(() => closed(undefined)));
    server.on("error", (/** @type {NodeJS.ErrnoException} */ error) => {
      if (error.code === "EADDRINUSE") resolve(undefined);
      else reject(error);
    });
    server.listen({ path, exclusive: true }, () => resolve({ release }));
  });
}
