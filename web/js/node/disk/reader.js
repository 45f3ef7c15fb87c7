// Reads a log file in slices, so that it is never in memory as a whole.

import { LogFile, SECTOR, hasHeader } from "../../storage/log_file.js";
import { damaged, sealsBy } from "../../storage/seal.js";
import { checksum } from "../checksum.js";

/** @import { File } from "./promises.js" */

/** The bytes that are read at a time, unless a frame is larger. */
export const SLICE = 128 << 10;

/** One pass over a log. */
export class Reader {
  #file;
  #damaged;
  #pause;
  #layout = new LogFile(sealsBy(checksum));
  #buffer = new Uint8Array(SLICE);
  /** @type {number | undefined} The file's length, once its header has been read. */
  #length;

  /**
   * @param {File} file
   * @param {string} path For errors.
   * @param {(bytes: number) => Promise<void>} pause Awaited after each slice, with the bytes that it has advanced.
   */
  constructor(file, path, pause) {
    this.#file = file;
    this.#damaged = (/** @type {string} */ what) => damaged(`${path} ${what}`);
    this.#pause = pause;
  }

  /** The offset after the last frame that was read. */
  get end() {
    return this.#layout.end;
  }

  /**
   * Yields the next entries, a slice at a time.
   *
   * @param {number} [until] The end of a frame that is known to be durable. Without it, a torn last frame is left out.
   * @returns {AsyncGenerator<Uint8Array[]>}
   */
  async *slices(until) {
    const [layout, limit] = [this.#layout, until ?? Infinity];
    this.#length ??= await this.#readHeader();
    while (layout.end < limit) {
      const [from, base] = [layout.end, layout.end - (layout.end % SECTOR)];
      let bytes = await this.#read(base, SLICE);
      const length = layout.lengthForNext(bytes, base);
      if (length > bytes.length && base + length <= (until ?? this.#length)) bytes = await this.#read(base, length);
      const entries = [];
      for (let entry; layout.end < limit && (entry = layout.next(bytes, base)); ) entries.push(entry);
      if (entries.length === 0) {
        if (until !== undefined) throw this.#damaged(`has lost its record at byte ${from}`);
        return layout.checkRest(await this.#read(base, Math.max(0, this.#length - base)), base, this.#damaged);
      }
      yield entries;
      await this.#pause(layout.end - from);
    }
  }

  async #readHeader() {
    const header = await this.#read(0, SECTOR);
    const { size } = await this.#file.stat();
    if (header.length === SECTOR && !hasHeader(header)) throw this.#damaged("has a corrupt header");
    this.#layout.parseHeader(header, size, this.#damaged);
    return size;
  }

  /** @type {(at: number, length: number) => Promise<Uint8Array>} The result is valid until the next call. */
  async #read(at, length) {
    if (length > this.#buffer.length) this.#buffer = new Uint8Array(length);
    let done = 0;
    for (let bytesRead = 1; bytesRead > 0 && done < length; done += bytesRead) {
      ({ bytesRead } = await this.#file.read(this.#buffer, done, length - done, at + done));
    }
    return this.#buffer.subarray(0, done);
  }
}
