// Makes the JavaScript fixtures of a release, with Chromium and Node:
//
//     node web/tests/releases/record.mjs PACKAGE_DIRECTORY tests/compat/fixtures/COMMIT RELAY_ADDRESS

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { extname, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

import { fakeStorage } from "../hooks/fakes.mjs";
import { fill, toJson } from "./data.js";

const [pkg, out] = process.argv.slice(2, 4).map((path) => resolve(path));
const relay = process.argv[4];
const has = (file) => fs.existsSync(`${pkg}/${file}`);

// Three members give each seat a holder. The databases are dumped while they are open, as a crash would leave them.
const PAGE = `<script type="module">
  import { dump, fill } from "/data.js";
  const report = (body) => fetch("/report", { method: "POST", body: JSON.stringify(body) });
  const record = async (entry, prefix, members) => {
    const { join } = await import(entry);
    let cluster;
    for (let n = 0; n < members; n++) cluster = await join("bar");
    return { expected: await fill(cluster, { isLite: entry === "/lite.js" }), databases: await dump(prefix) };
  };
  try {
    const fixtures = { "indexed-db": await record("/paxoskv.js", "paxoskv/", 3) };
    if (${has("lite.js")}) fixtures.lite = await record("/lite.js", "paxoskv-lite/", 1);
    if (${has("webrtc.js")}) {
      const rooms = await import("/room.js");
      fixtures.room = await rooms.record(${JSON.stringify(relay)}, false);
      fixtures["shrunk-room"] = await rooms.record(${JSON.stringify(relay)}, true);
      fixtures["recovered-room"] = await rooms.recordRecovered(${JSON.stringify(relay)});
    }
    report({ fixtures });
  } catch (error) {
    report({ error: error.stack ?? String(error) });
  }
</script>`;

const GUEST = `<script type="module">(await import("/room.js")).attend()</script>`;

/** Each server is an origin, and so a device of its own in a room. */
async function serve(page) {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url, "http://localhost");
    const isOwn = ["/data.js", "/room.js"].includes(pathname);
    const file = isOwn ? new URL(`.${pathname}`, import.meta.url) : pkg + pathname;
    const type = { ".js": "text/javascript", ".wasm": "application/wasm" }[extname(pathname)];
    if (pathname === "/report") server.emit("report", await json(request));
    response.setHeader("content-type", type ?? "text/html");
    response.end(type ? fs.readFileSync(file) : page);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, url: `http://127.0.0.1:${server.address().port}/` };
}

async function recordInBrowser() {
  const guests = await Promise.all([GUEST, GUEST].map(serve));
  const { server, url } = await serve(guests.map(({ url }) => `<iframe data-src="${url}"></iframe>`).join("") + PAGE);
  const profile = fs.mkdtempSync(`${tmpdir()}/paxoskv-`);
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

async function recordCustomStore() {
  const { join } = await import(pathToFileURL(`${pkg}/paxoskv.js`));
  let disk;
  const storage = fakeStorage((store) => void (disk = store.disk));
  const expected = await fill(await join("bar", { clusterSize: 1, transport: [], storage }));
  return { expected, disk: toJson(disk) };
}

const fixtures = await recordInBrowser();
if (has("testing.js")) fixtures["custom-store"] = await recordCustomStore();
fixtures["file-store"] = await recordFileStore();
fs.mkdirSync(out, { recursive: true });
for (const [name, fixture] of Object.entries(fixtures)) {
  fs.writeFileSync(`${out}/${name}.json`, `${JSON.stringify(fixture)}\n`);
}
// The seat does not leave, as if it were killed.
process.exit();
