// Checks the size of "paxoskv/lite" as a page downloads it: bundled, minified and gzipped.

import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

/** In bytes, without the module that `rejoin` loads. */
const LIMIT = 10_000;

const entry = fileURLToPath(new URL("../js/lite.js", import.meta.url));

/** @param {string[]} external */
function measure(external) {
  const options = { entryPoints: [entry], bundle: true, minify: true, format: "esm", write: false, external };
  return gzipSync(buildSync(options).outputFiles[0].contents, { level: 9 }).length;
}

const [size, whole] = [measure(["*/rejoin_handle.js"]), measure([])];
console.log(`paxoskv/lite: ${size} bytes, bundled and gzipped, and ${whole} with rejoin; ${LIMIT} are allowed`);
if (size > LIMIT) process.exitCode = 1;
