// Bundles "paxoskv/workerd" in the built package, which is the working directory.
//
// Without wrangler, a configuration names every module, and workerd fails if one is missing or unlisted. So the entry
// imports only what existing configurations list, and each listed module that has moved leaves an empty file.

import { existsSync, readFileSync, writeFileSync } from "node:fs";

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

for (const name of readFileSync(new URL("workerd_modules.txt", import.meta.url), "utf8").match(/^\w\S+/gm)) {
  if (!existsSync(name)) writeFileSync(name, "// Unused, but workerd configurations list this file.\n");
}
