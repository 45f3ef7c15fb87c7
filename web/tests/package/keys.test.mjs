// The JavaScript columns of the table of keys, `core/tests/keys.tsv`: `node --test`. It needs no WebAssembly.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import process from "node:process";
import { test } from "node:test";
import { runInThisContext } from "node:vm";

import { connect } from "../../js/http.js";
import { isAlteredByJson, isAmbiguous } from "../../js/common/ambiguous_keys.js";
import { decode } from "../../js/common/decode.js";
import { encode } from "../../js/common/encode.js";

const result = (text) => ({ warns: text.startsWith("!"), text: text.replace(/^!/, "") });
const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

const rows = readFileSync(new URL("../../../core/tests/keys.tsv", import.meta.url), "utf8")
  .split("\n")
  .filter((line) => line && !line.startsWith("#"))
  .map((line) => line.split("\t"))
  .map(([name, source, cbor, , , , sent]) => {
    return { name, key: runInThisContext(source), cbor: result(cbor), sent: result(sent) };
  });

/** The node sorts the members of objects, and drops the tag of a BigInt that 64 bits hold. */
function canonical(key) {
  if (typeof key === "bigint" && key >= 0n && key < 2n ** 64n) {
    return key < 2n ** 53n ? hex(encode(Number(key))) : `1b${key.toString(16).padStart(16, "0")}`;
  }
  const sorted = key?.constructor === Object ? Object.fromEntries(Object.entries(key).sort()) : key;
  return hex(encode(sorted));
}

test("keys are encoded and found ambiguous as the table says", () => {
  for (const { name, key, cbor } of rows) {
    assert.deepEqual(decode(encode(key)), key, name);
    assert.deepEqual({ text: canonical(key), warns: isAmbiguous(key) }, cbor, name);
  }
});

test("with typed: false, paxoskv/http sends the JSON that the table says", async (t) => {
  t.mock.method(console, "warn", () => {});
  const server = createServer(({ url }, response) => response.end(JSON.stringify({ url })));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const client = connect(`http://127.0.0.1:${server.address().port}`, { typed: false });
  for (const { name, key, sent } of rows) {
    if (sent.text === "-") {
      await assert.rejects(client.get(key), name);
      continue;
    }
    const typed = decodeURIComponent((await client.get(key)).url.replace("/v1/kv/", ""));
    // A string that is not JSON goes without quotes.
    const text = typeof key === "string" ? JSON.stringify(typed) : typed;
    assert.deepEqual({ text, warns: isAmbiguous(key, isAlteredByJson) }, sent, name);
  }
});

test("a key that contains itself ends the search", () => {
  const key = [];
  key.push(key, key);
  assert.equal(isAmbiguous(key), true);
});

/** Scripts that define `use(key)`. The warning comes before any I/O, so what lies behind each entry is a stand-in. */
const ENTRIES = {
  "paxoskv, /ws and /libp2p": `
    const { Cluster } = await import("./member/cluster.js");
    const cluster = new Cluster({ plan: {}, request: async (call) => call({ get() {} }) });
    const use = (key) => cluster.get(key);`,
  "the option boundTo": `
    const { read } = await import("./common/options.js");
    const use = (boundTo) => read("put", { boundTo }, "boundTo");`,
  "paxoskv/http": `
    const { connect } = await import("./http.js");
    const use = (key) => connect("http://127.0.0.1").watch(key);`,
  "paxoskv/lite": `
    const opened = { result: { objectStoreNames: [], close() {} }, set onsuccess(done) { done(); } };
    globalThis.indexedDB = { open: () => opened, cmp() {} };
    const locks = { request: async (...all) => all.at(-1)({}) };
    Object.defineProperty(globalThis, "navigator", { value: { locks } });
    const cluster = await (await import("./lite.js")).join("test");
    const use = (key) => cluster.watch(key);`,
};

for (const [entry, setup] of Object.entries(ENTRIES)) {
  test(`${entry}: the first ambiguous key warns`, () => {
    const script = `${setup}
      const counts = [];
      let count = 0;
      console.warn = (text) => (count += text.includes("ambiguous key"));
      for (const key of ["plain", 5, [1e18], -0]) {
        await use(key);
        counts.push(count);
      }
      process.stdout.write(counts.join(), () => process.exit());`;
    const cwd = new URL("../../js/", import.meta.url);
    const printed = execFileSync(process.execPath, ["--input-type=module", "--eval", script], { cwd });
    assert.equal(String(printed), "0,0,1,1");
  });
}
