// Searches the web server's recording of the relay's traffic.

/** A control, which a working wiretap must find. */
const CONTROL = "sent in the clear";

/** Pieces of this many bytes do not occur by chance. */
const PIECE = 12;

const pieces = (text) => Array.from({ length: text.length - PIECE + 1 }, (_, at) => text.slice(at, at + PIECE));
const hex = (binary) => Array.from(binary, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");

/** Returns the size of the recording, and which of the texts and of the pieces of the ticket's secret are in it. */
export async function search({ wiretap, ticket, texts }) {
  const socket = new WebSocket(`${wiretap}/rooms`);
  socket.onopen = () => socket.send(CONTROL);
  await new Promise((refused) => (socket.onclose = refused));

  const encoded = ticket.split(".")[1];
  // The secret follows a checksum: see docs/internals/formats.md.
  const secret = atob(encoded.replaceAll("-", "+").replaceAll("_", "/")).slice(4, 36);
  const wanted = [CONTROL, ...texts, ...[encoded, secret, btoa(secret), hex(secret)].flatMap(pieces)];

  const decoder = new TextDecoder("latin1");
  const recording = decoder.decode(await (await fetch("/wiretap")).arrayBuffer());
  const occurs = (binary) => recording.includes(decoder.decode(Uint8Array.from(binary, (byte) => byte.charCodeAt(0))));
  return { bytes: recording.length, found: wanted.filter(occurs) };
}
