// The types of "paxoskv/webrtc".

import type { Cluster } from "paxoskv";
import { useCluster } from "paxoskv/react";
import { type Room, createRoom, deleteRoom, join } from "paxoskv/webrtc";

export const useRoom = (ticket: string): Room | undefined => useCluster(join, ticket, { replaceAfter: false });

export async function visit(relay: string, iceServers: RTCIceServer[]): Promise<Cluster> {
  const room = await createRoom({ relay, iceServers });
  for await (const { peers } of room.networks()) if (peers.some(({ direct }) => direct)) break;
  await room.presence.set({ name: "anna" });
  for (const { id, value } of await room.presence.list<{ name: string }>()) await room.send(id, value.name);
  (await room.broadcast("hello", { timeout: 1000 })).toFixed();
  // @ts-expect-error neither a relay nor signalling
  await createRoom({});
  // @ts-expect-error the room assigns the seats
  await join({ ticket: room.ticket, seat: 2 });
  // @ts-expect-error it takes the ticket
  await deleteRoom(room);
  return join({ ticket: room.ticket });
}
