import { deleteRoom } from "paxoskv/webrtc";

export async function startAgain(old) {
  const room = await old.recover();
  await deleteRoom(old.ticket);
  return room;
}
