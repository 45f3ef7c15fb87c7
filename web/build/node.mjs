// Completes "paxoskv/node" in the built package, which is the working directory. It can be run again.
//
// The ES modules stay unbundled, because they share `PaxosError` and other state with the other entries. They read no
// file of the package, so a bundler may move them.

import { mkdirSync, readFileSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, join } from "node:path";
import { deflateRawSync } from "node:zlib";

import { build } from "esbuild";

const read = (file) => readFileSync(file, "utf8");

/** Replaces a file in one step, because programs may be loading the package. */
function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, text);
  renameSync(`${file}.new`, file);
}

async function bundle(entry, options) {
  // Only a page's clock uses `import.meta.url`.
  const define = { "import.meta.url": "undefined" };
  const common = { bundle: true, platform: "node", target: "node20", define, write: false };
  return (await build({ entryPoints: [entry], ...common, ...options })).outputFiles[0].text;
}

async function embedWorker() {
  const source = await bundle("node/disk/worker.js", { format: "cjs" });
  write("node/disk/worker_source.js", `export default ${JSON.stringify(source)};\n`);
}

/** The engine keeps a module's text in memory for good, so it is compressed. */
function embedWasm() {
  const bytes = readFileSync("node/paxoskv_bg.wasm");
  const deflated = deflateRawSync(bytes).toString("base64");
  write("node/wasm_source.js", `export const size = ${bytes.length};\nexport const deflated = "${deflated}";\n`);
  // Bundlers would copy the file that the bindings name.
  const glue = read("node/glue.js").replace("new URL('paxoskv_bg.wasm', import.meta.url)", "undefined");
  if (glue.includes("import.meta")) throw new Error("node/glue.js has `import.meta`: update web/build/node.mjs");
  write("node/glue.js", glue);
}

/** Turns `require` of Node's own modules into imports. */
const importBuiltins = {
  name: "import-builtins",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[\w:]+$/ }, ({ path, kind }) =>
      kind === "require-call" && isBuiltin(path) ? { path: path.replace("node:", ""), namespace: "builtin" } : null,
    );
    onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: `import builtin from "node:${path}"; module.exports = builtin;`,
    }));
  },
};

/**
 * The `require` calls of `ws` fail in a bundle that is an ES module. So `#ws` in package.json gives bundlers a copy
 * without them. Other programs use the installed `ws`, or the one built into Bun.
 */
async function copyWsForBundlers() {
  const ws = dirname(createRequire(import.meta.url).resolve("ws/package.json"));
  const { version } = JSON.parse(read(join(ws, "package.json")));
  const copy = await bundle("./wrapper.mjs", {
    absWorkingDir: ws,
    format: "esm",
    plugins: [importBuiltins],
    // These remove the optional native addons.
    define: { "process.env.WS_NO_BUFFER_UTIL": "true", "process.env.WS_NO_UTF_8_VALIDATE": "true" },
    minifySyntax: true,
    banner: { js: `/*! ws ${version}\n\n${read(join(ws, "LICENSE"))}*/` },
  });
  write("node/bundled_ws.js", copy);
  for (const name of readdirSync("node", { recursive: true }).filter((name) => name.endsWith(".js"))) {
    const source = read(join("node", name));
    if (source.includes(' from "ws";')) write(join("node", name), source.replaceAll(' from "ws";', ' from "#ws";'));
  }
}

/** The CommonJS entries share their errors, and use the installed `ws`. */
const keepShared = {
  name: "keep-shared",
  setup({ onResolve }) {
    onResolve({ filter: /^#ws$/ }, () => ({ path: "ws", external: true }));
    onResolve({ filter: /^(\.\.?\/)+lib\/errors\.js$|^\.\/errors\.js$/ }, ({ path, resolveDir }) =>
      join(resolveDir, path) === join(process.cwd(), "lib/errors.js") ? { path: "./errors.js", external: true } : null,
    );
  },
};

/** For loaders that cannot `require` an ES module, such as Jest and Node before 20.19. */
async function writeCommonJs() {
  write("cjs/package.json", '{ "type": "commonjs", "sideEffects": false }\n');
  write("cjs/errors.js", await bundle("lib/errors.js", { format: "cjs" }));
  for (const entry of ["node.js", "messages.js"]) {
    write(`cjs/${entry}`, await bundle(entry, { format: "cjs", plugins: [keepShared] }));
  }
  const types = readdirSync("types").map((name) => `types/${name}`);
  for (const file of ["node.d.ts", "messages.d.ts", ...types]) write(`cjs/${file}`, read(file));
}

embedWasm();
await Promise.all([embedWorker(), copyWsForBundlers()]);
await writeCommonJs();
