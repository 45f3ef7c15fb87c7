// Waits that outlast the interval of the node's comments.

import assert from "node:assert/strict";

import { LONG, connect, issue, tokenOf, until, urls, warnings } from "./setup.mjs";

const WEEK = 7 * 86_400_000;

export async function keptAlive() {
  const [send, streamed] = [fetch, []];
  globalThis.fetch = async (url, options) => {
    const response = await send(url.replace("timeout=20s", "timeout=1s"), options);
    if (response.headers.get("content-type") === "text/event-stream") streamed.push(url);
    return response;
  };
  const client = connect(urls[0], { pass: issue("--for", "1h") });
  const session = (await client.openSession({ ttl: LONG })).detach();
  const holder = await client.lock("l", { ttl: LONG }, (held) => held.detach());
  const [leading, stop] = [await client.election("e").campaign(1, { ttl: LONG }), new AbortController()];
  const [first, elected] = [client.lock("l", { wait: WEEK }, tokenOf), client.election("e").campaign(2)];
  const failures = [
    assert.rejects(client.lock("l", { signal: stop.signal, ttl: LONG }, tokenOf), { name: "AbortError" }),
    assert.rejects(client.lock("l", { session }, tokenOf), { code: "LeaseEnded", status: 409 }),
  ];
  await until(() => streamed.length === 4);
  // The time for opening the session counts towards the wait.
  assert(streamed.some((url) => parseInt(new URL(url).searchParams.get("wait")) > WEEK - 60_000));
  const second = client.lock("l", tokenOf);
  stop.abort();
  await Promise.all([client.endSession(session), ...failures]);
  const expiring = connect(urls[0], { pass: issue("--for", "2s") });
  await assert.rejects(expiring.lock("l", tokenOf), { status: 401, message: /expired/ });
  await Promise.all([client.endSession(holder), leading.release()]);
  assert.deepEqual([await first, await second, tokenOf(await elected), warnings], [1, 2, 1, []]);
  await client.leave();
}
