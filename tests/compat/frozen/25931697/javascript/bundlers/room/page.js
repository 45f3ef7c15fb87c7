import { createRoom, join } from "paxoskv/webrtc";

const relay = "ws://127.0.0.1:7400";
const isGuest = location.search.includes("invited") || location.hash;
const room = await (isGuest ? join(location.href) : createRoom({ relay }));
// The address is now the invitation, and a reload joins the same room.
history.replaceState(null, "", `?invited#${room.ticket}`);

const { won } = await room.put("first", true);
document.querySelector("output").textContent = won ? "you were first" : "somebody was here before";
