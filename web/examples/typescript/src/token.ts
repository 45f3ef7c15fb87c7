// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const cluster = await join("app", { rejoin: true });
const election = cluster.election("token");

let last = { token: "", expires: 0 };
election.serve(async () => {
  if (last.expires < Date.now()) last = await refresh();
  return last.token;
}, { onLead: () => (last.expires = 0) });

/** Returns a valid token from the leader. */
export async function token() {
  const { value } = await election.call("token", { retry: true });
  return value;
}

async function refresh() {
  const { token, lifetime } = await (await fetch("/token")).json();
  return { token, expires: Date.now() + lifetime * 1000 };
}

for await (const { from, data } of cluster.messages()) {
  console.log(data);
  await cluster.send(from, "received");
}
