// Following a recovery, as the reference of "paxoskv/webrtc" shows it.

import { join } from "paxoskv/webrtc";

let room = await join(location.href);

for await (const { recoveredAt } of room.successors()) {
  if (!confirm(`The game moved to a new room at ${new Date(recoveredAt).toLocaleString()}. Go there?`)) continue;
  room = await room.follow();
  break;
}

location.hash = room.ticket;
