// `backup` of an instance.

import { randomBytes } from "node:crypto";
import { dirname, resolve } from "node:path";

import { BackupPages } from "../../common/backup.js";
import { clock } from "../../common/clock.js";
import { PaxosError, ignore, invalid, messageOf } from "../../common/errors.js";
import { text } from "../../common/options.js";
import { onAbort, unlessAborted } from "../../common/waiting.js";
import { readCall } from "../../member/call_options.js";
import { FILE_MODE } from "../../storage/private_files.js";
import { fs, isMissing, syncNames } from "../disk/fs.js";
import { checkIsRegular } from "./regular_file.js";

/** @import { Tab } from "../../member/tab.js" */

/** @type {(tab: Tab, path: string, options?: import("../../types/cluster.js").TimedOptions) => Promise<void>} */
export async function backup(tab, path, options) {
  if (!text(path, "path")) throw invalid("path: expected the path of a file");
  const { timeout, signal } = readCall(tab, "backup", options, "timeout signal");
  const over = new AbortController();
  await clock.within(timeout, () => tab.timedOut(), async (/** @type {AbortSignal} */ late) => {
    const stop = onAbort([signal, late], (/** @type {unknown} */ reason) => over.abort(reason));
    // The disk may be stalled, so an aborted call does not wait for its partial file to be removed.
    await unlessAborted(write(tab, resolve(path), over.signal), over.signal).finally(stop);
  });
}

/** @type {(tab: Tab, path: string, signal: AbortSignal) => Promise<void>} */
async function write(tab, path, signal) {
  /** @type {(cause: unknown) => never} */
  const failed = (cause) => {
    const why = isMissing(cause) ? "its directory does not exist" : messageOf(cause);
    throw new PaxosError("Storage", `cannot write the backup ${path}: ${why}`, cause);
  };
  [signal, tab.leaving].forEach((each) => each.throwIfAborted());
  const target = await findTarget(path).catch(failed);
  const partial = `${target}.${randomBytes(6).toString("hex")}.part`;
  const file = await fs.open(partial, "wx", FILE_MODE).catch(failed);
  try {
    await eachPage(tab, signal, (page) => file.writeFile(page).catch(failed));
    await file.sync().then(() => file.close()).catch(failed);
    signal.throwIfAborted();
    await fs.rename(partial, target).catch(failed);
  } catch (error) {
    await file.close().catch(ignore);
    await fs.rm(partial, { force: true }).catch(ignore);
    throw error;
  }
  // A directory that is only writable cannot be opened.
  await syncNames(dirname(target)).catch((error) => error.code === "EACCES" || failed(error));
}

/** @type {(path: string) => Promise<string>} The file to replace: that of a symbolic link is its target. */
async function findTarget(path) {
  const target = await fs.realpath(path).catch((error) => (isMissing(error) ? undefined : Promise.reject(error)));
  if (target) await checkIsRegular(target);
  return target ?? path;
}

/** @type {(tab: Tab, signal: AbortSignal, take: (page: Uint8Array) => Promise<void>) => Promise<void>} */
async function eachPage(tab, signal, take) {
  [signal, tab.leaving].forEach((each) => each.throwIfAborted());
  const pages = new BackupPages(tab);
  try {
    await take(await pages.first(signal));
    for (let page; (page = await unlessAborted(pages.next(), signal)); ) await take(page);
  } finally {
    pages.close();
  }
}
