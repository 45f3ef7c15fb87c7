// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const cluster = await join("app", { rejoin: true });
const election = cluster.election("token");

let last = { token: "", expires: 0 };
election.serve(async (_request, leading) => {
  if (last.expires < Date.now()) {
    const signal = AbortSignal.any([leading.signal, AbortSignal.timeout(10_000)]);
    const { token, lifetime } = await (await fetch("/token", { signal })).json();
    last = { token, expires: Date.now() + lifetime * 1000 };
  }
  return last.token;
}, { onLead: () => (last.expires = 0) });

/** Returns a valid token from the leader. */
export async function token() {
  const { value } = await election.call("token", { retry: true });
  return value;
}

for await (const { from, data } of cluster.messages()) {
  console.log(data);
  await cluster.send(from, "received");
}
