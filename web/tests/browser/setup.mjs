// A browser and a site, for tests that need real pages. `PAXOSKV_TEST_PACKAGE` names another package than `web/pkg`.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { delimiter, extname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { build } from "esbuild";
import puppeteer from "puppeteer-core";

const web = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const PACKAGE = process.env.PAXOSKV_TEST_PACKAGE ?? web("pkg");

/** The file of each entry in the package. Pages find it under `/pkg/`. */
export const ENTRIES = { paxoskv: "paxoskv.js", lite: "lite.js" };

/** How long anything may take on a loaded machine, in milliseconds. */
export const TIMEOUT = 60_000;

const TYPES = { ".js": "text/javascript", ".wasm": "application/wasm" };

/** Starts Chromium, which the caller must close. `options` go to Puppeteer. */
export function launch({ args = [], ...options } = {}) {
  const programs = process.env.PATH.split(delimiter).map((directory) => join(directory, "chromium"));
  return puppeteer.launch({
    executablePath: programs.find(existsSync),
    pipe: true,
    args: [
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
      // These save the CPU time of drawing the browser's own interface.
      ...["--kiosk", "--disable-gpu", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup"],
      "--disable-component-update",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
      ...args,
    ],
    ...options,
  });
}

/**
 * Serves a new origin until the test ends. It has `files` by their paths, the package under `/pkg/`, and an empty page
 * elsewhere. A response from `/logout` clears the site's data.
 */
export async function serve(t, files = {}) {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url, "http://site");
    const type = TYPES[extname(pathname)];
    const body = pathname.startsWith("/pkg/")
      ? await readFile(join(PACKAGE, pathname.slice("/pkg/".length))).catch(() => undefined)
      : (files[pathname] ?? '<!doctype html><link rel="icon" href="data:,"><body>');
    response.setHeader("content-type", type ?? "text/html");
    if (type) response.setHeader("cache-control", "max-age=86400, immutable");
    if (pathname === "/logout") response.setHeader("clear-site-data", '"storage"');
    response.writeHead(body === undefined ? 404 : 200).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

/**
 * Bundles a module for `serve`. It can import React, `paxoskv/react`, files of this directory, and `paxoskv`, which
 * stands for `entry`. `options` go to esbuild.
 */
export async function bundle(contents, entry, options = {}) {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: web("tests/browser"), loader: "jsx" },
    alias: { paxoskv: join(PACKAGE, ENTRIES[entry]), "paxoskv/react": join(PACKAGE, "react.js") },
    nodePaths: [web("examples/node_modules")],
    // The package finds its WebAssembly beside its entry.
    define: { "import.meta.url": "packageUrl" },
    banner: { js: `const packageUrl = new URL("/pkg/${ENTRIES[entry]}", location.href).href;` },
    jsx: "automatic",
    format: "esm",
    bundle: true,
    write: false,
    ...options,
  });
  return outputFiles[0].text;
}

/** Opens a tab until the test ends. With `entry`, the page has that module as `paxoskv`. */
export async function open(t, browser, url, entry) {
  const page = await browser.newPage();
  t.after(() => page.close().catch(() => {}));
  await page.goto(url);
  if (entry) await load(page, entry);
  return page;
}

/** Gives a page the entry's module as `paxoskv`, as is needed again after a reload. */
export function load(page, entry) {
  return page.evaluate(async (file) => void (globalThis.paxoskv = await import(`/pkg/${file}`)), ENTRIES[entry]);
}

/** Freezes a page as the browser does to save energy, or resumes it. */
export async function freeze(page, isFrozen = true) {
  const session = await page.createCDPSession();
  await session.send("Page.setWebLifecycleState", { state: isFrozen ? "frozen" : "active" });
}

/** Resolves to the first truthy result of `check`. Unlike Puppeteer's waits, it does not rely on a page's timers. */
export async function until(check, what = String(check)) {
  for (const end = performance.now() + TIMEOUT; performance.now() < end; await sleep(25)) {
    const result = await check();
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${what}`);
}
