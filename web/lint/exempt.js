// The files that are exempt from the checks, relative to the project's root.

import { readFileSync } from "node:fs";

export const EXEMPT = readFileSync(new URL("exempt.txt", import.meta.url), "utf8")
  .split(/\r?\n/)
  .filter((line) => line !== "" && !line.startsWith("#"));
