// Checks the size of "paxoskv/lite" as a page downloads it: bundled, minified and gzipped.
// It loads nothing on demand, because Rollup cannot put a dynamic import into a classic script or worker.

import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

/** In bytes. */
const BUDGET = 16_500;

const entry = fileURLToPath(new URL("../js/lite.js", import.meta.url));
const { outputFiles } = buildSync({ entryPoints: [entry], bundle: true, minify: true, format: "esm", write: false });
const size = gzipSync(outputFiles[0].contents, { level: 9 }).length;

console.log(`paxoskv/lite: ${size} bytes, bundled and gzipped; the budget is ${BUDGET}`);
if (size > BUDGET) process.exitCode = 1;
