// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const cluster = await join("app", { rejoin: true });
const DAY = 24 * 60 * 60 * 1000;
run();

/** Runs today's job, unless a tab already has. */
export async function today() {
  const day = `summary/${new Date().toISOString().slice(0, 10)}`;
  await cluster.lock("summary", async (held) => {
    if (await cluster.get(day)) return;
    const { ok } = await fetch("/summary", { method: "POST", body: day, signal: held.signal });
    if (ok) await cluster.put(day, true, { expiresIn: 30 * DAY });
  });
}

async function run() {
  for (;;) {
    await today().catch(console.warn); // the server may be down
    await new Promise((later) => setTimeout(later, 10 * 60 * 1000));
  }
}

/** Returns whether this tab should greet the user today. */
export async function greets() {
  const { won } = await cluster.put(`greeting/${new Date().toDateString()}`, true, { expiresIn: 30 * DAY });
  return won;
}
