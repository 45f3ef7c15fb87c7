// Keeps two instances out of one directory.
//
// These runtimes cannot lock a file, so the lock is a Unix socket that accepts connections while its process lives. A
// dead process leaves its socket behind, and replacing that would be a race. So the next owner binds the next number.
//
// A socket can be reached only within one kernel, so the lock is exclusive only on a local file system. Elsewhere it
// just spreads instances over directories. `storage/files.js` fences off a second writer in any case.

import { createHash } from "node:crypto";
import { closeSync, openSync } from "node:fs";
import { connect, createServer } from "node:net";

import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";
import { FILE_MODE } from "../storage/private_files.js";
import { fs } from "./disk/fs.js";

/** @typedef {{ release(): Promise<void> }} Lock */

/** The types of local file systems on Linux, from `statfs(2)`. */
const LOCAL = {
  btrfs: 0x9123683e,
  ext4: 0xef53,
  f2fs: 0xf2f52010,
  overlay: 0x794c7630,
  tmpfs: 0x01021994,
  xfs: 0x58465342,
  zfs: 0x2fc12fc1,
};

/** The longest path of a socket on every system, in bytes, less the file's name. */
const MAX_PATH = 88;

/** How long a release waits for a stalled disk, in milliseconds. */
const RETIRE_TIMEOUT = 1000;

/** @type {(directory: string) => Promise<Lock | undefined>} Resolves to `undefined` if another instance has it. */
export async function tryLock(directory) {
  if (process.platform === "win32") {
    const name = createHash("sha256").update(await fs.realpath(directory)).digest("hex");
    return bind(`\\\\.\\pipe\\paxoskv-${name}`);
  }
  if (Buffer.byteLength(directory) <= MAX_PATH) return lockNext(directory);
  if (process.platform !== "linux") throw new Error(`its path is longer than ${MAX_PATH} bytes: choose a shorter one`);
  const descriptor = openSync(directory, "r");
  const lock = await lockNext(`/proc/self/fd/${descriptor}`).catch((error) => {
    closeSync(descriptor);
    throw error;
  });
  if (!lock) return void closeSync(descriptor);
  return { release: () => lock.release().then(() => closeSync(descriptor)) };
}

/** @type {(directory: string) => Promise<boolean>} Whether a lock there keeps out every other instance. */
export async function locksExclusively(directory) {
  if (process.platform !== "linux") return false;
  return fs.statfs(directory).then(({ type }) => Object.values(LOCAL).includes(type), () => false);
}

/** @type {(directory: string) => Promise<Lock | undefined>} */
async function lockNext(directory) {
  const numbers = async () =>
    (await fs.readdir(directory)).flatMap((name) => /^lock-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
  const path = (/** @type {number} */ number) => `${directory}/lock-${number}`;
  const areDead = async (/** @type {number[]} */ all) =>
    !(await Promise.all(all.map((number) => isAlive(path(number))))).includes(true);
  const earlier = await numbers();
  if (!(await areDead(earlier))) return undefined;
  const own = Math.max(0, ...earlier) + 1;
  const lock = await bind(path(own));
  if (!lock) return undefined;
  try {
    // This process may have been paused while others came and went, and they may have used a number again.
    const now = await numbers();
    const others = now.filter((number) => number !== own);
    if (now.includes(own) && others.every((number) => earlier.includes(number)) && (await areDead(others))) {
      await Promise.all(others.map((number) => fs.rm(path(number), { force: true })));
      // Closing removes the socket. The file that stays keeps its number from being used again.
      const retire = (/** @type {AbortSignal} */ late) =>
        unlessAborted(fs.writeFile(path(own + 1), "", { flag: "wx", mode: FILE_MODE }), late);
      return { release: () => clock.within(RETIRE_TIMEOUT, ignore, retire).then(lock.release, lock.release) };
    }
  } catch (error) {
    await lock.release();
    throw error;
  }
  return lock.release().then(() => undefined);
}

/** @type {(path: string) => Promise<boolean>} Rejects if that cannot be known, as without a free descriptor. */
function isAlive(path) {
  return new Promise((resolve, reject) => {
    const probe = connect(path, () => (probe.destroy(), resolve(true)));
    probe.on("error", (/** @type {NodeJS.ErrnoException} */ error) => {
      if (["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(error.code ?? "")) resolve(false);
      else if (["EAGAIN", "ECONNRESET"].includes(error.code ?? "")) resolve(true);
      else reject(error);
    });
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
