// The calls that `thread.js` makes. Stores are named by a number.

import { spaceIn } from "../../storage/quota.js";
import { Log } from "./log.js";

/** @import { Fs } from "./promises.js" */
/** @typedef {{ store: number, event: "warn" | "fail", text: string }} Notice */

/**
 * @param {Fs} fs
 * @param {(notice: Notice) => void} notify
 */
export function service(fs, notify) {
  /** @type {Map<number, Log>} */
  const logs = new Map();
  /** @param {number} store */
  const logOf = (store) => {
    const log = logs.get(store);
    if (!log) throw new Error("this seat's store is closed");
    return log;
  };
  return {
    /** @type {(store: number, directory: string) => Promise<number>} */
    open(store, directory) {
      /** @type {(event: Notice["event"]) => (text: string) => void} */
      const on = (event) => (text) => notify({ store, event, text });
      logs.set(store, new Log(fs, directory, { warn: on("warn"), fail: on("fail") }));
      return logOf(store).open();
    },
    read: (/** @type {number} */ store) => logOf(store).read(),
    /** @type {(store: number, entries: Uint8Array[], replace: boolean) => Promise<void>} */
    write: (store, entries, replace) => logOf(store).write(entries, replace),
    close(/** @type {number} */ store) {
      logs.get(store)?.close();
      logs.delete(store);
    },
    space: (/** @type {string} */ directory) => spaceIn(directory, fs.readdir),
  };
}
