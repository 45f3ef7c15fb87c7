// The code of docs/recipes/tabs.md.

import { join } from "paxoskv";

const election = (await join("app", { rejoin: true })).election("player");

addEventListener("focus", async () => {
  const { signal } = await election.campaign(null, { steal: true });
  document.title = "Playing";
  signal.onabort = () => (document.title = "Paused");
});
