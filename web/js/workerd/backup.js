// Streams a backup file.

import { BackupPages } from "../common/backup.js";
import { clock } from "../common/clock.js";

/**
 * Resolves once the snapshot exists, so that a Worker can still respond with an error. Later pages are read on demand.
 *
 * @param {import("../member/tab.js").Tab} tab
 * @param {number} timeout In milliseconds.
 */
export async function streamBackup(tab, timeout) {
  const pages = new BackupPages(tab);
  const begin = (/** @type {AbortSignal} */ late) => pages.first(late);
  const first = await clock.within(timeout, () => tab.timedOut(), begin).catch((error) => {
    pages.close();
    throw error;
  });
  // RPC carries only byte streams.
  return new ReadableStream({
    type: "bytes",
    start: (stream) => stream.enqueue(first),
    async pull(stream) {
      const page = await pages.next();
      if (page) return stream.enqueue(/** @type {Uint8Array<ArrayBuffer>} */ (page));
      stream.close();
      stream.byobRequest?.respond(0);
    },
    cancel: () => pages.close(),
  });
}
