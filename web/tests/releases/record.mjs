// Makes the JavaScript fixtures of a release, with Chromium and Node:
//
//     node web/tests/releases/record.mjs PACKAGE_DIRECTORY tests/fixtures/COMMIT

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { extname, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

import { fill } from "./data.js";

const [pkg, out] = process.argv.slice(2).map((path) => resolve(path));
const has = (file) => fs.existsSync(`${pkg}/${file}`);

// Three members give each seat a holder. The databases are dumped while they are open, as a crash would leave them.
const PAGE = `<script type="module">
  import { dump, fill } from "/data.js";
  const report = (body) => fetch("/report", { method: "POST", body: JSON.stringify(body) });
  const record = async (entry, prefix, members) => {
    const { join } = await import(entry);
    let cluster;
    for (let n = 0; n < members; n++) cluster = await join("bar");
    return { expected: await fill(cluster), databases: await dump(prefix) };
  };
  try {
    const fixtures = { "indexed-db": await record("/paxoskv.js", "paxoskv/", 3) };
    if (${has("lite.js")}) fixtures.lite = await record("/lite.js", "paxoskv-lite/", 1);
    report({ fixtures });
  } catch (error) {
    report({ error: error.stack ?? String(error) });
  }
</script>`;

async function recordInBrowser() {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url, "http://localhost");
    const file = pathname === "/data.js" ? new URL("data.js", import.meta.url) : pkg + pathname;
    const type = { ".js": "text/javascript", ".wasm": "application/wasm" }[extname(pathname)];
    if (pathname === "/report") server.emit("report", await json(request));
    response.setHeader("content-type", type ?? "text/html");
    response.end(type ? fs.readFileSync(file) : PAGE);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const profile = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
  const url = `http://127.0.0.1:${server.address().port}/`;
  const flags = ["--headless", "--no-sandbox", "--disable-background-networking", `--user-data-dir=${profile}`];
  const browser = spawn("chromium", [...flags, url], { stdio: "ignore" });
  const [{ fixtures, error }] = await once(server, "report");
  browser.kill();
  await once(browser, "exit");
  fs.rmSync(profile, { recursive: true, maxRetries: 10 });
  if (error) throw new Error(error);
  return fixtures;
}

async function recordFileStore() {
  const { join } = await import(pathToFileURL(`${pkg}/paxoskv.js`));
  const open = () => join("bar", { clusterSize: 1, transport: [], seat: 1, data: `${out}/file-store` });
  // The second opening's log has both records that were copied and records that were appended.
  const first = await open();
  await first.put(7, undefined);
  await first.leave();
  return { expected: await fill(await open()) };
}

const fixtures = await recordInBrowser();
if (has("lib/files.js")) fixtures["file-store"] = await recordFileStore();
fs.mkdirSync(out, { recursive: true });
for (const [name, fixture] of Object.entries(fixtures)) {
  fs.writeFileSync(`${out}/${name}.json`, `${JSON.stringify(fixture)}\n`);
}
// The seat does not leave, as if it were killed.
process.exit();
