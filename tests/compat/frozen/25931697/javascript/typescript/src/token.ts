// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const cluster = await join("app");
const election = cluster.election("token");
serve().catch((error) => error.code === "Closed" || reportError(error));

/** Returns a valid token from the leader. */
export async function token() {
  const { value } = await election.call("token");
  return value;
}

async function serve() {
  for (;;) {
    const office = await election.campaign(null);
    let last;
    for await (const request of office.messages()) {
      if (!last || last.expires < Date.now()) last = await refresh().catch(() => null);
      await request.answer(last?.token ?? null); // null if the refresh failed
    }
  }
}

async function refresh() {
  const { token, lifetime } = await (await fetch("/token")).json();
  return { token, expires: Date.now() + lifetime * 1000 };
}

for await (const { from, data } of cluster.messages()) {
  console.log(data);
  await cluster.send(from, "received");
}
