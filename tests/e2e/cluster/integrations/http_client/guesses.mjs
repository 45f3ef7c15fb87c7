// An update starts from the node's own entry, which can be outdated.

import assert from "node:assert/strict";

import { connect, hangUp, increment, proxy, urls } from "./setup.mjs";

export async function guesses() {
  const [direct, reads] = [connect(urls[0]), []];
  for (const [key, value] of [["k", 0], ["k", 1], ["old", 0]]) await direct.set(key, value);
  const record = (_, { url }) => url.startsWith("/v1/kv/") && reads.push(url.includes("guess") ? "guess" : "read");
  const client = connect(await proxy("GET", record));
  const run = async (updating) => [(await updating).value, reads.splice(0)];
  assert.deepEqual(await run(client.update("k", increment, { guess: false })), [2, ["read"]]);
  assert.deepEqual(await run(client.update("k", increment)), [3, ["guess"]]);
  assert.deepEqual(await run(client.update("new", increment)), [1, ["guess"]]);

  // Its guesses come from another key, which has the first version of `k`.
  const outdated = connect(await proxy("GET", record, (path) => urls[0] + path.replace(/k(?=[^/]*guess)/, "old")));
  const seen = [];
  const noting = (n) => (seen.push(n), n + 1);
  assert.deepEqual([await run(outdated.update("k", noting)), seen], [[4, ["guess"]], [0, 3]]);
  const decrement = (n) => (assert.ok(n > 0), n - 1);
  assert.deepEqual(await run(outdated.update("k", decrement)), [3, ["guess", "read"]]);
  assert.deepEqual(await run(outdated.update("k", (n) => n || undefined)), [3, ["guess", "read"]]);
  await assert.rejects(client.update("k", () => assert.fail("declined")), /declined/);

  // The swap wins, its response is lost, and its retry is refused.
  let writes = 0;
  const tooLarge = (response) =>
    response.writeHead(413, { "content-type": "application/problem+json" }).end('{"code":"TooLarge"}');
  const lossy = connect(await proxy("PUT", (response) => [hangUp, tooLarge][writes++]?.(response)));
  await assert.rejects(lossy.update("k", increment), { code: "TooLarge", outcomeUnknown: true });
  assert.equal((await direct.get("k")).value, 4);

  await direct.put("once", 0);
  await assert.rejects(client.update("once", increment), { code: "WriteOnce" });
}
