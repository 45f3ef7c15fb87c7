// The JavaScript examples and API lists in `tests/compat/frozen`.

import { cpSync, existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** Oldest first. Each omits the files that it shares with the one before. */
export const RELEASES = ["c282ff8", "32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e"];

const path = (release, name) =>
  fileURLToPath(new URL(`../../../tests/compat/frozen/${release}/javascript/${name}`, import.meta.url));

export const apiOf = (release) => JSON.parse(readFileSync(path(release, "api.json")));

/** Copies a release's example into a directory, including the files that it shares with earlier releases. */
export function copyExample(release, example, directory) {
  const layers = RELEASES.slice(0, RELEASES.indexOf(release) + 1).map((layer) => path(layer, example));
  for (const layer of layers.filter(existsSync)) cpSync(layer, directory, { recursive: true });
}
