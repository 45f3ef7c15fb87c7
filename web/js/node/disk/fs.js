// File calls for the application's thread. The worker makes them.

import promises from "node:fs/promises";
import { dirname } from "node:path";
import process from "node:process";

import { awaitingDescriptors } from "../../storage/descriptors.js";
import { DIRECTORY_MODE } from "../../storage/private_files.js";
import { promisesOver } from "./promises.js";
import { mayStartWorker, shared } from "./thread.js";

/** @type {import("./promises.js").Call} */
async function inWorker(name, ...values) {
  if (name === "close") shared.files--;
  const result = await shared.call("file", name, ...values);
  if (name === "open") shared.files++;
  return result;
}

/** @type {import("./promises.js").Fs} Its calls wait while the process has no free descriptor. */
export const fs = awaitingDescriptors(mayStartWorker ? promisesOver(inWorker) : /** @type {any} */ (promises));

/** @param {unknown} error */
export const isMissing = (error) => ["ENOENT", "ENOTDIR"].includes(Object(error).code);

/** @type {(path: string) => Promise<boolean>} Rejects if that cannot be known. */
export function exists(path) {
  return fs.access(path).then(() => true, (error) => !isMissing(error) && Promise.reject(error));
}

/**
 * Also makes the missing parents, and their names durable. `recursive` would report a read-only disk as `ENOENT`.
 *
 * @param {string} path Absolute.
 */
export async function makeDirectory(path) {
  if (await exists(path)) return;
  if (dirname(path) !== path) await makeDirectory(dirname(path));
  await fs.mkdir(path, DIRECTORY_MODE).catch((error) => error.code === "EEXIST" || Promise.reject(error));
  await syncNames(dirname(path));
}

/** Windows cannot sync a directory. */
export async function syncNames(/** @type {string} */ directory) {
  if (process.platform === "win32") return;
  const handle = await fs.open(directory, "r");
  await handle.sync().finally(() => handle.close());
}
