// A family is a room and all rooms that were recovered from it, directly or not. Their secrets begin alike, so any
// ticket of a family can find the others, and two tickets alone decide which room replaces which.
//
// | Bytes of a recovered room's secret | Contents, big-endian                        |
// |------------------------------------|---------------------------------------------|
// | 0 to 15                            | The same as in the first room               |
// | 16 to 19                           | `PXRC`                                      |
// | 20, 21                             | The depth: how many recoveries led to it    |
// | 22 to 25                           | The time of the last, in seconds since 1970 |
// | 26 to 31                           | Random                                      |

import { invalid } from "../common/errors.js";

/** @import { Ticket } from "./ticket.js" */

const [MARK_AT, DEPTH_AT, TIME_AT] = [16, 20, 22];
const MARK = 0x50_58_52_43;
const MAX_DEPTH = 0xffff;

/** The length of a nonce of AES-GCM, in bytes. */
const NONCE = 12;

/** @param {Uint8Array} bytes */
export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {Ticket} ticket */
export function depthOf({ secret }) {
  const view = new DataView(secret.buffer, secret.byteOffset);
  return view.getUint32(MARK_AT) === MARK ? view.getUint16(DEPTH_AT) : 0;
}

/** @param {Ticket} ticket Of a recovered room. Returns milliseconds since 1970. */
export const recoveredAt = ({ secret }) => new DataView(secret.buffer, secret.byteOffset).getUint32(TIME_AT) * 1000;

/** @param {Ticket} ticket Returns the secret of a room that replaces this one. */
export function nextSecret(ticket) {
  if (depthOf(ticket) === MAX_DEPTH) throw invalid("this room was recovered too often: omit `announce`");
  const secret = crypto.getRandomValues(new Uint8Array(ticket.secret.length));
  const view = new DataView(secret.buffer);
  secret.set(ticket.secret.subarray(0, MARK_AT));
  view.setUint32(MARK_AT, MARK);
  view.setUint16(DEPTH_AT, depthOf(ticket) + 1);
  view.setUint32(TIME_AT, Date.now() / 1000);
  return secret;
}

/**
 * The order of a family: the deeper room wins, and then the older. It is total, so following never leads in a circle.
 *
 * @type {(one: Ticket, other: Ticket) => boolean}
 */
export function replaces(one, other) {
  if (toHex(one.secret.subarray(0, MARK_AT)) !== toHex(other.secret.subarray(0, MARK_AT))) return false;
  return depthOf(one) === depthOf(other) ? toHex(one.secret) < toHex(other.secret) : depthOf(one) > depthOf(other);
}

/** @type {(ticket: Ticket, purpose: string) => Promise<Uint8Array<ArrayBuffer>>} The same throughout a family. */
export async function derive({ secret }, purpose) {
  const input = [...new TextEncoder().encode(`paxoskv family ${purpose}\0`), ...secret.subarray(0, MARK_AT)];
  return new Uint8Array(await crypto.subtle.digest("SHA-256", Uint8Array.from(input)));
}

/** @param {Ticket} ticket */
const keyOf = async (ticket) =>
  crypto.subtle.importKey("raw", await derive(ticket, "key"), "AES-GCM", false, ["encrypt", "decrypt"]);

/** @type {(ticket: Ticket, value: unknown) => Promise<Uint8Array>} Encrypts JSON for a ticket's family. */
export async function seal(ticket, value) {
  const [iv, plain] = [crypto.getRandomValues(new Uint8Array(NONCE)), new TextEncoder().encode(JSON.stringify(value))];
  const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await keyOf(ticket), plain);
  return Uint8Array.from([...iv, ...new Uint8Array(sealed)]);
}

/** @type {(ticket: Ticket, bytes: Uint8Array) => Promise<any>} Rejects if they are damaged or another family's. */
export async function unseal(ticket, bytes) {
  const [iv, sealed] = [bytes.slice(0, NONCE), bytes.slice(NONCE)];
  const plain = await crypto.subtle.decrypt({ name: "AES-GCM", iv }, await keyOf(ticket), sealed);
  return JSON.parse(new TextDecoder().decode(plain));
}
