// The keepalives of an update whose function is slow, with a clock that the function advances.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";

import { KEEPALIVE } from "../../js/common/slow_update.js";
import { connect } from "../../js/http.js";
import { update } from "../../js/member/mutable.js";

const entry = (revision) => ({ key: "k", value: revision, generation: 0, revision, won: false });

/** Returns a function that lets time pass, and then fires the latest interval. */
function fakeTime(t) {
  let [now, tick] = [0, undefined];
  t.mock.method(performance, "now", () => now);
  t.mock.method(globalThis, "setInterval", (call) => void (tick = call));
  return (time) => ((now += time), tick?.());
}

test("a keepalive is repeated as a first try, and throws nothing after the timeout", async (t) => {
  const ids = [];
  const server = createServer(({ headers }, response) => {
    if (headers["if-match"]?.includes(KEEPALIVE) && ids.push(headers["paxoskv-swap-id"]) === 1) {
      return response.destroy();
    }
    response.writeHead(200, { "content-type": "application/json", connection: "close" }).end(JSON.stringify(entry(1)));
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const pass = fakeTime(t);
  const change = () => (assert.doesNotThrow(() => pass(30_000)), 1);
  const client = connect(`http://127.0.0.1:${server.address().port}`);
  await assert.rejects(client.update("k", change, { timeout: 45_000 }), { code: "Timeout" });
  assert.deepEqual(ids, [ids[0], ids[0]]);
});

test("an update goes on after a failed keepalive", async (t) => {
  const pass = fakeTime(t);
  let known = 0;
  const core = {
    get: () => entry(known),
    swap(_bucket, _key, _generation, revision) {
      if (revision === KEEPALIVE) throw new Error("no answer");
      return { ...entry(++known), won: revision === 2 };
    },
  };
  const tab = { request: async (call) => call(core), admit: (_key, _item, run) => run(Infinity) };
  const change = (old) => (pass(3000), old + 1);
  const chosen = await update(tab, Uint8Array.of(0), change, assert.fail, { bucket: "", timeout: Infinity });
  assert.equal(chosen.value, 3);
});
