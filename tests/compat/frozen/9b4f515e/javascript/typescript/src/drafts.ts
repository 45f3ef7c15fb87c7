// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const cluster = await join("app", { rejoin: true });

/** Returns a number that no other tab gets. */
export async function nextNumber() {
  const { value } = await cluster.update("drafts", (count = 0) => Number(count) + 1);
  return value;
}

export async function showCount() {
  for await (const { value = 0 } of cluster.watch("drafts")) document.title = `${value} drafts`;
}
