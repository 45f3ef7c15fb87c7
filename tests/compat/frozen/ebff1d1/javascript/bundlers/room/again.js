import { createRoom, deleteRoom } from "paxoskv/webrtc";

export async function startAgain(old, relay) {
  const room = await createRoom({ relay });
  for await (const { key, value, revision, owner } of old.keys("", { timeout: 10_000 })) {
    if (!owner) await room.put(key, value, { mutable: revision !== undefined });
  }
  await old.leave();
  await deleteRoom(old.ticket);
  return room;
}
