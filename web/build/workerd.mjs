// Bundles "paxoskv/workerd" in the built package, which is the working directory.
//
// Without wrangler, a configuration names every module, and workerd fails if one is missing or unlisted. So the entry
// imports only the modules that docs/reference/workerd.md lists.

import { buildSync } from "esbuild";

buildSync({
  entryPoints: ["workerd.js"],
  outfile: "workerd.js",
  allowOverwrite: true,
  bundle: true,
  format: "esm",
  // All entries share one `PaxosError`.
  external: ["cloudflare:*", "./workerd/glue.js", "./lib/errors.js"],
});
