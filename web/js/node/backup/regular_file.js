// Backups are regular files. A pipe could block the worker that the seat's store needs, and a device must not be
// replaced.

import { fs } from "../disk/fs.js";

/** The bits of a file's mode that give its type, and their value for a regular file. */
const [TYPE, REGULAR] = [0o170000, 0o100000];

/** @type {(path: string) => Promise<void>} */
export async function checkIsRegular(path) {
  const { mode } = await fs.stat(path);
  if ((mode & TYPE) !== REGULAR) throw new Error("it is not a regular file: give the path of a backup file");
}
