// Lets a device find its copy of a recovered room from an older ticket, even if nobody else is online. It would
// otherwise recover the older room again, and lose all that has happened since.
//
// A bookmark is an empty database, which `deleteRoom` deletes with the room's others. Its name holds the ticket, sealed
// for the family, so that the site's data alone still opens no room.

import { opened } from "../browser/database.js";
import { unlessStalled } from "../browser/stall.js";
import { acquire } from "../browser/web_locks.js";
import { seal, toHex, unseal } from "./family.js";
import { readTicket } from "./ticket.js";

/** @import { Ticket } from "./ticket.js" */

const NAME = /^paxoskv\/room-\w+\/bookmark\/(\w+)$/;

/** @type {(ticket: Ticket) => Promise<Ticket[]>} Those of this ticket's family. */
export async function readBookmarks(ticket) {
  const all = (await unlessStalled(indexedDB.databases())).flatMap(({ name = "" }) => NAME.exec(name)?.[1] ?? []);
  /** @param {string} hex */
  const open = (hex) => unseal(ticket, Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16)));
  return (await Promise.all(all.map((hex) => open(hex).then(readTicket).catch(() => [])))).flat();
}

/** @param {Ticket} ticket */
export async function addBookmark(ticket) {
  // A deletion waits for this lock.
  const lock = await acquire(`paxoskv/${ticket.name}/seating`, { mode: "shared" });
  try {
    if ((await readBookmarks(ticket)).some(({ name }) => name === ticket.name)) return;
    const sealed = toHex(await seal(ticket, ticket.text));
    (await opened(indexedDB.open(`paxoskv/${ticket.name}/bookmark/${sealed}`))).close();
  } finally {
    lock?.release();
  }
}
