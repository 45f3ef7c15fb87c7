// The default quota of a seat, and the cap on any quota (`docs/reference/limits.md#quota`).
//
// A log reaches four times the size of its data. A seat reads all of it into memory, and copies it when it opens.

/** What WebAssembly can address, in bytes. Also assumed where a browser does not report its memory. */
const MEMORY = 2 ** 32;

/** A store may take one part in this many of its disk. */
const DISK_SHARE = 10;

/** Each change is announced to all seats, so those of up to one part in this many are ignored. */
const SMALL_CHANGE = 16;

/** @type {any} */
const runtime = globalThis;

/** @param {string} name */
const builtin = (name) => runtime.process.getBuiltinModule(`node:${name}`);

async function fromMemory() {
  const { process, navigator } = runtime;
  if (process?.getBuiltinModule) return Math.min(process.constrainedMemory?.() || MEMORY, builtin("os").totalmem()) / 16;
  // One tab may hold all seats.
  return (navigator?.deviceMemory * 2 ** 30 || MEMORY) / 48;
}

/**
 * Returns the bytes that are free or that the store has already, and those that all programs together can use.
 *
 * @param {string} directory
 * @param {(path: string) => Promise<string[]>} readdir
 */
export async function spaceIn(directory, readdir = builtin("fs").promises.readdir) {
  const fs = builtin("fs");
  let existing = builtin("path").resolve(directory);
  // A listing can wait for the disk, and must not block heartbeats. The synchronous calls read the kernel's caches.
  const names = fs.existsSync(existing) ? await readdir(existing) : [];
  for (let depth = 0; depth < 64 && !fs.existsSync(existing); depth++) existing = builtin("path").dirname(existing);
  const { bavail, bfree, blocks, bsize } = fs.statfsSync(existing);
  if (blocks === 0) throw new Error("the file system reports no size");
  let bytes = bavail * bsize;
  for (const name of names) bytes += fs.statSync(`${existing}/${name}`, { throwIfNoEntry: false })?.size ?? 0;
  return { own: bytes, all: (blocks - bfree + bavail) * bsize };
}

/** @typedef {{ dials?: boolean, usesSiteData?: boolean, maxDefaultQuota?: number }} Plan */

/** @param {Plan} plan */
async function fromSite({ dials, usesSiteData }) {
  // Where all writers are tabs of this browser, `room.js` tests the actual space for each write.
  return dials && usesSiteData ? (await runtime.navigator.storage.estimate()).quota / DISK_SHARE : Infinity;
}

/**
 * Resolves to a function that returns the default quota. A limit that the runtime does not report is left out.
 *
 * @param {Plan} plan
 */
export async function defaultQuota(plan) {
  const limits = await Promise.all([fromMemory(), fromSite(plan)].map((limit) => limit.catch(() => 0)));
  const bytes = Math.ceil(Math.min(plan.maxDefaultQuota ?? MEMORY / 16, ...limits.filter(Boolean)));
  return () => bytes;
}

/**
 * Measures the largest store that fits in a data directory. `capacity` returns the last measurement and starts the
 * next. `ceiling` is what fits without the files of other programs.
 *
 * @param {string} directory
 * @param {(directory: string) => ReturnType<typeof spaceIn>} space
 */
export async function diskCapacity(directory, space = spaceIn) {
  /** @type {number | undefined} */
  let bytes;
  /** @type {number | undefined} */
  let ceiling;
  const measure = async () => {
    try {
      const { own, all } = await space(directory);
      const next = Math.ceil(own / DISK_SHARE);
      ceiling = all / DISK_SHARE;
      if (bytes === undefined || Math.abs(next - bytes) > bytes / SMALL_CHANGE) bytes = next;
    } catch {
      // The runtime or the file system reports no space, so any earlier measurement stands.
    }
  };
  await measure();
  /** @type {Promise<unknown> | undefined} */
  let measuring;
  const capacity = () => {
    measuring ??= measure().then(() => (measuring = undefined));
    return bytes;
  };
  return { capacity, ceiling };
}
