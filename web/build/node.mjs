// Completes "paxoskv/node" in the built package, which is the working directory.

import { writeFileSync } from "node:fs";

import { buildSync } from "esbuild";

// A bundler cannot follow a path to a worker's file, so the worker starts from a string.
const { outputFiles } = buildSync({ entryPoints: ["node/disk/worker.js"], bundle: true, platform: "node", write: false });
writeFileSync("node/disk/worker_source.js", `export default ${JSON.stringify(outputFiles[0]?.text)};\n`);
