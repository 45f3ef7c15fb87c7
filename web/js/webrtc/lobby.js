// The lobby is where the tabs of a family meet, whichever room they are in: a room of its own at the relay, or a topic
// on the application's signalling. `links/src/room.rs` defines the relay's protocol.

import { randomHex } from "../browser/channel.js";
import { clock } from "../common/clock.js";
import { ignore } from "../common/errors.js";
import { openSocket } from "../common/sockets.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { withTopic } from "./shared_bus.js";

/** @import { Signalling } from "../webrtc.js" */
/** @typedef {(message: Uint8Array) => void} Send */
/** @typedef {(message: Uint8Array, reply: Send) => void} Receive */
/** @typedef {{ send: Send, others: number }} Lobby `others` are known to have been there first. */

const VERSION = 1;
const TO_RELAY = { join: 0, send: 1, pong: 2 };
const FROM_RELAY = { welcome: 0, received: 1, ping: 2, joined: 3, left: 4 };

/** The lengths of a peer's ID, and of a tag with such an ID, in bytes. */
const [PEER, HEADER] = [4, 5];

/** The silence after which a socket counts as dead, in milliseconds: more than two of the relay's pings. */
const SILENCE = 11_000;

/** The highest `--max-peers`. */
export const MAX_TABS = 1024;

/** @type {(bus: Signalling, receive: Receive, visit: AbortController) => Lobby} */
export function lobbyOnBus(bus, receive, visit) {
  const topic = withTopic(bus, "lobby");
  /** @type {Send} The room's nodes report a bus that fails. */
  const send = (message) => void (async () => topic.send(message))().catch(ignore);
  const unsubscribe = topic.subscribe((bytes) => bytes instanceof Uint8Array && receive(bytes, send), randomHex(8));
  onAbort([visit.signal], () => unsubscribe());
  return { send, others: 0 };
}

/**
 * Stays connected until `visit` is aborted, and aborts it if the connection fails.
 *
 * @type {(relay: string, room: Uint8Array, receive: Receive, visit: AbortController) => Promise<Lobby>}
 */
export function lobbyAtRelay(relay, room, receive, visit) {
  const socket = openSocket(relay.replace(/\/*(\?|$)/, "/rooms$1"));
  /** @type {Map<string, Send>} */
  const peers = new Map();
  const end = () => visit.abort();
  /** @param {number[]} bytes */
  const post = (bytes) => void (visit.signal.aborted || socket.send(Uint8Array.from(bytes)));
  /** @param {Uint8Array} peer */
  const add = (peer) =>
    peers.size < MAX_TABS && peers.set(peer.join(), (message) => post([TO_RELAY.send, ...peer, ...message]));
  socket.binaryType = "arraybuffer";
  socket.onopen = () => post([TO_RELAY.join, VERSION, ...room]);
  socket.onclose = socket.onerror = end;
  clock.set(end, performance.now() + SILENCE);
  onAbort([visit.signal], () => {
    clock.clear(end);
    socket.close();
  });
  const welcomed = new Promise((resolve) => {
    socket.onmessage = ({ data }) => {
      if (visit.signal.aborted || typeof data === "string") return;
      clock.set(end, performance.now() + SILENCE);
      const bytes = new Uint8Array(data);
      const [tag, peer] = [bytes[0], bytes.slice(1, HEADER)];
      if (tag === FROM_RELAY.ping) post([TO_RELAY.pong]);
      if (tag === FROM_RELAY.joined) add(peer);
      if (tag === FROM_RELAY.left) peers.delete(peer.join());
      if (tag === FROM_RELAY.received) receive(bytes.subarray(HEADER), peers.get(peer.join()) ?? ignore);
      if (tag !== FROM_RELAY.welcome) return;
      for (let at = HEADER; at < bytes.length; at += PEER) add(bytes.slice(at, at + PEER));
      /** @type {Send} */
      const send = (message) => peers.forEach((sendTo) => sendTo(message));
      resolve({ send, others: peers.size });
    };
  });
  return unlessAborted(welcomed, visit.signal);
}
