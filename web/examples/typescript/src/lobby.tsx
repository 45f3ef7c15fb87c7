// A room in React: see docs/reference/react.md.

import { usePresence, useRoom } from "paxoskv/react";
import { createRoom, join } from "paxoskv/webrtc";

export function Lobby() {
  const { room, status } = useRoom({ createRoom, join }, { relay: "wss://relay.example.org", link: true });
  const members = usePresence(room, { name: "anna" });
  return <p>{status === "ready" ? `${members?.length ?? 0} players are here` : status}</p>;
}
