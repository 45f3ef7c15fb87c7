// Creates, joins and deletes rooms.

import { clock } from "../common/clock.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { warnAllIgnored } from "../common/ignored.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { load, loadOnce, loadWithin } from "../member/load.js";
import { makePlan } from "../member/plan.js";
import { start } from "../member/start.js";
import { arrive } from "./arrival.js";
import { connect, failureOf } from "./connect.js";
// @ts-expect-error The build generates this module.
import * as wasm from "./glue.js";
import { checkNoMissedInvitation, noteJoin } from "./invitation.js";
import { Transports } from "./network.js";
import { checkSecureContext, readOptions, readRecovery, withSessionTimes, withTicket } from "./options.js";
import { ownLink } from "./own_link.js";
import { restoreInto } from "./recovery.js";
import { Room, adviceFor } from "./room.js";
import { Seating } from "./seating.js";
import { SLOT, deleteDatabases } from "./store.js";
import { newTicket, readTicket } from "./ticket.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Recovered } from "../webrtc.js" */
/** @import { Ticket } from "./ticket.js" */

/** Standbys wait for higher numbers, which statuses leave out. */
const LAST_SEAT = 3;

/** Bundlers find the file by these expressions: see `paxoskv.js`. */
function locate() {
  /* eslint no-constant-condition: off */
  // @ts-expect-error Only Vite has `glob`.
  if (false) import.meta.glob("./paxoskv_bg.wasm", { query: "?url", eager: true });
  return new URL("paxoskv_bg.wasm", import.meta.url);
}

const loadWasm = loadOnce(() => load(wasm, locate, "webrtc"));

/** @param {unknown} given */
export async function createRoom(given) {
  const options = readOptions("createRoom", given);
  if (!options.relay && !options.signalling) {
    throw invalid("options.relay: expected the address of a `paxoskv relay`, unless `signalling` is set");
  }
  checkNoMissedInvitation();
  return create(options);
}

/** @type {(tab: Tab, inherited: Record<string, any>, given: unknown) => Promise<Room>} */
async function recover(tab, inherited, given) {
  const options = readRecovery(inherited, given);
  const late = () => new PaxosError("Timeout", "timed out while recovering: increase options.timeout");
  const room = await clock.within(options.timeout, late, (/** @type {AbortSignal} */ timeout) => {
    const signal = anySignal(timeout, tab.leaving, options.signal);
    return create({ ...options, signal }, (name) => restoreInto(tab, name, options.storage, signal));
  });
  tab.leave();
  await tab.closed;
  return room;
}

/** @type {(options: Record<string, any>, fillStore?: (name: string) => Promise<Recovered>) => Promise<Room>} */
async function create(options, fillStore) {
  const ticket = await newTicket(withSessionTimes(options));
  try {
    const recovered = await fillStore?.(ticket.name);
    return Object.assign(await enter(ticket, withTicket(options, ticket), true), recovered && { recovered });
  } catch (error) {
    if (!options.storage) await deleteDatabases(ticket.name).catch(ignore);
    throw error;
  }
}

/** @type {(first: unknown, second?: object) => Promise<Room>} */
export async function join(first, second) {
  if (typeof first !== "string") warnAllIgnored(second, "join({ ticket }) takes all options in its first argument");
  const given = typeof first === "string" ? { ticket: first, ...second } : first;
  const { ticket: text, ...options } = readOptions("join", given);
  noteJoin();
  const ticket = await readTicket(text);
  if (!ticket.settings.relay && !options.relay && !options.signalling) {
    throw invalid("options.signalling: required, because this room was created without a relay");
  }
  return enter(ticket, withTicket(options, ticket), false);
}

/** @param {unknown} ticket */
export async function deleteRoom(ticket) {
  checkSecureContext();
  const { name } = await readTicket(ticket);
  if (!globalThis.indexedDB) throw invalid("there is no IndexedDB here: delete a custom store yourself");
  await deleteDatabases(name);
}

/** @type {(ticket: Ticket, options: Record<string, any>, mayBootstrap: boolean) => Promise<Room>} */
function enter(ticket, options, mayBootstrap) {
  const transports = new Transports({ ...options, secret: ticket.secret });
  const room = { transports, options, mayBootstrap };
  const late = () =>
    failureOf(transports.view()) ??
    new PaxosError("Timeout", "timed out while joining: check the relay, or increase options.timeout");
  return clock.within(options.timeout, late, async (/** @type {AbortSignal} */ timeout) => {
    const signals = [options.signal, timeout];
    await loadWithin(loadWasm, options, timeout);
    const place = options.vote === false ? { storage: undefined } : { seat: [SLOT], spare: true };
    const plan = { ...makePlan(wasm, ticket.name, { ...options, links: ownLink(), ...place }), isSpare: true };
    const setup = { ...plan.setup, webrtc: transports.setup() };
    const makeSpare = (/** @type {Tab} */ tab) => new Seating(tab, room);
    const tab = await unlessAborted(start({ ...plan, setup, makeSpare, lastSeat: LAST_SEAT }, signals), ...signals);
    transports.holdsSeat = () => Object(tab.spare).holdsSeat;
    transports.onchange = () => {
      tab.advice = adviceFor(transports.view());
      tab.changed();
    };
    transports.onchange();
    const handle = new Room(tab, ticket.text, transports, (given) => recover(tab, options, given));
    try {
      const isReady = () => !mayBootstrap || (tab.seat && transports.isSeatConnected);
      await connect(tab, transports, { signals, timeout: options.timeout }, isReady);
      // A seat answers a read only once its bootstrap is durable.
      if (mayBootstrap) await handle.get(0, { signal: anySignal(...signals) });
      else await arrive(tab, timeout, options.signal);
    } catch (error) {
      // The device may already have been given a seat.
      if (options.shrink && !mayBootstrap) handle.leave();
      else tab.leave();
      return tab.fail(error);
    }
    // Nobody has seen the ticket yet, and from here on nothing can bootstrap a cluster with it.
    room.mayBootstrap = false;
    return handle;
  });
}
