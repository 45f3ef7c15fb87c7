// Creates, joins and deletes rooms.

import { invalid } from "../common/errors.js";
import { refuseOptions } from "../common/ignored.js";
import { checkNoMissedInvitation, noteJoin } from "./invitation.js";
import { follow, recover } from "./moves.js";
import { checkSecureContext, readOptions } from "./options.js";
import { Room } from "./room.js";
import { create, enter } from "./stay.js";
import { deleteDatabases } from "./store.js";
import { readTicket } from "./ticket.js";

/** @type {(stay: import("./stay.js").Stay) => Room} */
function handleOf(stay) {
  return new Room(stay, {
    recover: (options) => recover(stay, options).then(handleOf),
    follow: (options) => follow(stay, options).then(handleOf),
  });
}

/** @param {unknown} given */
export async function createRoom(given) {
  const options = readOptions("createRoom", given);
  if (!options.relay && !options.signalling) {
    throw invalid("options.relay: expected the address of a `paxoskv relay`, unless `signalling` is set");
  }
  checkNoMissedInvitation();
  return handleOf(await create(options));
}

/** @type {(first: unknown, second?: { ticket?: unknown }) => Promise<Room>} */
export async function join(first, second) {
  if (typeof first !== "string") refuseOptions(second, "join({ ticket }) takes all options in its first argument");
  else if ((second?.ticket ?? first) !== first) throw invalid("options.ticket: join already has one as its argument");
  const given = typeof first === "string" ? { ...second, ticket: first } : first;
  const { ticket: text, ...options } = readOptions("join", given);
  noteJoin();
  const ticket = await readTicket(text);
  if (!ticket.settings.relay && !options.relay && !options.signalling) {
    throw invalid("options.signalling: required, because this room was created without a relay");
  }
  return handleOf(await enter(ticket, options));
}

/** @param {unknown} ticket */
export async function deleteRoom(ticket) {
  checkSecureContext();
  const { name } = await readTicket(ticket);
  if (!globalThis.indexedDB) throw invalid("there is no IndexedDB here: delete a custom store yourself");
  await deleteDatabases(name);
}
