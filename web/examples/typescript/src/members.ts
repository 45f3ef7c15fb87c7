// Presence in a room: see docs/reference/webrtc.md.

import type { Room } from "paxoskv/webrtc";

declare const room: Room;

await room.presence.set({ name: "anna" });
await room.broadcast({ cursor: [120, 80] });
for await (const members of room.presence.watch()) console.log(members.map(({ value }) => value));
