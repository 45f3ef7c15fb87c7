// The backup of `restoreFrom`. `core/src/instance/restoring.rs` decides whether it is used.

import { Buffer } from "node:buffer";
import { resolve } from "node:path";

import { TITLE, crc32 } from "../../common/backup.js";
import { decode } from "../../common/decode.js";
import { PaxosError, messageOf } from "../../common/errors.js";
import { toError } from "../../member/calls.js";
import { fs, isMissing } from "../disk/fs.js";
import { readBackupFrame } from "../glue.js";
import { checkFits } from "./quota.js";
import { checkIsRegular } from "./regular_file.js";

/** @typedef {{ checksum: number, pages(): Promise<Uint8Array[]> }} Backup */

/** In bytes, as in `node/src/backup.rs`. */
const LONGEST_PART = 64 << 20;

/**
 * Checks the whole file, but keeps none of it: most instances never need the pages.
 *
 * @type {(given: string, cluster: string, limit: number) => Promise<Backup>} `limit` is in bytes of the quota.
 */
export async function openBackup(given, cluster, limit) {
  const path = resolve(given);
  /** @type {(cause: unknown) => never} */
  const failed = (cause) => {
    const why = isMissing(cause) ? "it does not exist: correct `restoreFrom`, or remove it" : messageOf(toError(cause));
    throw new PaxosError("Storage", `cannot restore from ${path}: ${why}`, toError(cause));
  };
  const checksum = await scan(path, cluster, limit).catch(failed);
  async function pages() {
    /** @type {Uint8Array[]} */
    const all = [];
    if ((await scan(path, cluster, limit, all)) === checksum) return all;
    throw new Error("it has changed: restart all instances");
  }
  return { checksum, pages: () => pages().catch(failed) };
}

/** @type {(path: string, cluster: string, limit: number, pages?: Uint8Array[]) => Promise<number>} Its checksum. */
async function scan(path, cluster, limit, pages) {
  await checkIsRegular(path);
  const parts = new Parts(await fs.open(path, "r"));
  try {
    if (String(await parts.bytes(TITLE.length)) !== TITLE) throw new Error("it is not a backup in a supported format");
    checkName(decode(readBackupFrame(await parts.frame())).cluster, cluster);
    for (let more = true, total = 0; more; ) {
      const frame = await parts.frame();
      const page = decode(readBackupFrame(frame));
      if (page.more === undefined) throw new Error("a part of it is not a list of keys");
      [more, total] = [page.more, total + page.size];
      checkFits("it", total, limit);
      pages?.push(frame);
    }
    if ((await parts.bytes(1)).length > 0) throw new Error("it has trailing data");
    return parts.checksum;
  } finally {
    await parts.close();
  }
}

/** @type {(found: string | undefined, wanted: string) => void} */
function checkName(found, wanted) {
  if (found === undefined) throw new Error("it does not start with the cluster's status");
  if (found === wanted) return;
  const [theirs, own] = [found, wanted].map((name) => JSON.stringify(name));
  throw new Error(`it is a backup of cluster ${theirs}, not ${own}: choose another file, or join ${theirs}`);
}

/** Reads a file in order. */
class Parts {
  /** That of the parts so far. */
  checksum = 0;

  #file;
  #at = 0;

  /** @param {import("../disk/promises.js").File} file */
  constructor(file) {
    this.#file = file;
  }

  /** @type {(length: number) => Promise<Buffer>} It is shorter at the end of the file. */
  async bytes(length) {
    const bytes = Buffer.alloc(length);
    for (let done = 0; done < length; ) {
      const { bytesRead } = await this.#file.read(bytes, done, length - done, this.#at);
      if (bytesRead === 0) return bytes.subarray(0, done);
      [done, this.#at] = [done + bytesRead, this.#at + bytesRead];
    }
    return bytes;
  }

  async frame() {
    const head = await this.#exactly(8);
    if (head.readUInt32BE() > LONGEST_PART) throw new Error("a part of it has an invalid length");
    const frame = await this.#exactly(head.readUInt32BE());
    this.checksum = crc32(frame, crc32(head.subarray(0, 4), this.checksum));
    if (this.checksum !== head.readUInt32BE(4)) throw new Error("a part of it has a wrong checksum");
    return frame;
  }

  close() {
    return this.#file.close();
  }

  /** @param {number} length */
  async #exactly(length) {
    const bytes = await this.bytes(length);
    if (bytes.length < length) throw new Error("it is truncated");
    return bytes;
  }
}
