// Room tickets (`docs/internals/formats.md#room-tickets`).
//
// A room's ticket is `room1.` followed by unpadded base64url of a checksum, a 32-byte secret and the compact JSON array
// `[relay, sessionGrace, suspendAfter, maxKey, maxValue]`, with `null` for unset items. The checksum is the first 4
// bytes of the SHA-256 of the rest. A room that shrinks has the prefix `room2.` and a sixth item, `true`.

import { invalid } from "../common/errors.js";
import { ticketsIn } from "./invitation.js";

const PREFIX = "room1.";

/** Marks a room that shrinks, which keeps out the releases that cannot follow it. */
const SHRINKING = "room2.";

/** Lengths in bytes. */
const CHECKSUM = 4;
const SECRET = 32;
const MAX_TICKET = 4096;
export const MAX_RELAY = 1024;

/** The options of `createRoom` that a ticket carries, in their order. */
export const SETTINGS = ["relay", "sessionGrace", "suspendAfter", "maxKey", "maxValue"];

/** @typedef {{ text: string, name: string, secret: Uint8Array, settings: Record<string, any> }} Ticket */

const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);

/** @type {(bytes: number[], length: number) => Promise<number[]>} */
async function hash(bytes, length) {
  return [...new Uint8Array(await crypto.subtle.digest("SHA-256", Uint8Array.from(bytes)), 0, length)];
}

/** @type {(secret: Uint8Array, values: unknown[]) => Promise<Ticket>} */
async function ticketOf(secret, values) {
  const settings = Object.fromEntries(SETTINGS.map((name, at) => [name, values[at] ?? undefined]));
  if (values[SETTINGS.length]) settings.shrink = true;
  const body = [...secret, ...utf8(JSON.stringify(Object.values(settings)))];
  const base64 = btoa(String.fromCharCode(...(await hash(body, CHECKSUM)), ...body));
  const prefix = settings.shrink ? SHRINKING : PREFIX;
  const text = prefix + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  const id = await hash([...utf8("paxoskv room name"), ...secret], 12);
  return { text, name: `room-${id.map((byte) => byte.toString(16).padStart(2, "0")).join("")}`, secret, settings };
}

/** @type {(options: Record<string, unknown>, secret?: Uint8Array) => Promise<Ticket>} */
export const newTicket = (options, secret = crypto.getRandomValues(new Uint8Array(SECRET))) =>
  ticketOf(secret, [...SETTINGS, "shrink"].map((name) => options[name]));

/** @param {string} text Never quoted, because it may contain a secret. */
function diagnose(text) {
  if (text.startsWith(PREFIX) || text.startsWith(SHRINKING)) return "it is incomplete or damaged; copy it again";
  if (/^room\d+\./.test(text)) return "it was made by a newer release; update this application";
  if (/^https?:/i.test(text)) return 'this link has no ticket; copy all of it, including the part after "#"';
  if (text.startsWith("pass1.")) return 'this is a pass for a native node; use it with "paxoskv/http"';
  if (/^paxoskv/i.test(text)) return 'this is a ticket for native nodes; use it with "paxoskv/libp2p"';
  return `expected the ticket of a room from createRoom, a string that starts with "${PREFIX}"`;
}

/** @param {string} text It may continue beyond the ticket. */
async function parse(text) {
  const base64 = text.slice(PREFIX.length, MAX_TICKET).padEnd(MAX_TICKET, "A");
  const binary = atob(base64.replaceAll("-", "+").replaceAll("_", "/"));
  const body = Uint8Array.from(binary.slice(CHECKSUM), (character) => character.charCodeAt(0));
  const [array = ""] = new TextDecoder().decode(body.slice(SECRET)).match(/^\[("(\\.|[^"\\])*"|[^"\]])*]/) ?? [];
  const ticket = await ticketOf(body.slice(0, SECRET), JSON.parse(array));
  // Comparing the texts checks the prefix and the checksum.
  return text.startsWith(ticket.text) ? [ticket] : [];
}

/** @param {unknown} given A ticket, or a link or message that contains one. */
export async function readTicket(given) {
  const text = typeof given === "string" ? given.trim() : "";
  const found = ticketsIn(text);
  const [ticket, ...others] = (await Promise.all(found.map((one) => parse(one).catch(() => [])))).flat();
  // A short match may be part of a host name.
  const likely = found.find((one) => one.length > SECRET || text.endsWith(one));
  if (!ticket) throw invalid(`invalid ticket: ${diagnose(likely ?? text)}`);
  if (others.some((other) => other.text !== ticket.text)) throw invalid("invalid ticket: it names several rooms");
  return ticket;
}
