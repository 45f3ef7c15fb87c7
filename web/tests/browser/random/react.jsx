// The page with React.

import { PaxosError, join } from "paxoskv";
import { useCluster, useKey, useLeader, useMessages, usePresence } from "paxoskv/react";
import { useEffect, useLayoutEffect } from "react";
import { createRoot } from "react-dom/client";

import { fail, hold, rejoin, serve, setCluster, state } from "./app.js";

function App() {
  const cluster = useCluster(join, "app", { rejoin });
  const marker = useKey(cluster, "marker");
  const { held, leader } = useLeader(cluster, "player", state.id);
  const members = usePresence(cluster, state.id);
  useMessages(cluster, ({ data }) => (state.message = data));
  useEffect(() => {
    Object.assign(state, { marker: marker?.value, leader: leader?.value, members: members?.map(({ value }) => value) });
  });
  useEffect(() => setCluster(cluster), [cluster]);
  useEffect(() => cluster && serve(cluster), [cluster]);
  // The page acts as the leader for as long as the hook says so, even after `release`.
  useLayoutEffect(() => held && hold("player", held, () => held.release()), [held]);
  return null;
}

// This is how `useMessages` reports that its mailbox has failed.
addEventListener("error", (event) => {
  if (!(event.error instanceof PaxosError)) return;
  event.preventDefault();
  fail("messages", event.error);
});

const onUncaughtError = (error) => fail("hook", error);
createRoot(document.body, { onUncaughtError }).render(<App />);
