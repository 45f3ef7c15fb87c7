// The code of docs/recipes/names.md.

import { join } from "paxoskv/ws";

const cluster = await join("default", { ws: ["wss://example.org"] });
// The tab keeps the id when it is reloaded, and can repeat a claim that timed out.
const id = (sessionStorage.account ??= crypto.randomUUID());

/** Whether the name belongs to this account from now on. */
export async function claim(name = "") {
  const key = `user/${name.normalize("NFKC").toLowerCase()}`;
  const { value } = await cluster.put(key, id);
  return value === id;
}
