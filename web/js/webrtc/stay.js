// Starts a tab's stay in one room.

import { clock } from "../common/clock.js";
import { PaxosError, ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { onAbort, unlessAborted } from "../common/waiting.js";
import { Cluster } from "../member/cluster.js";
import { load, loadOnce, loadWithin } from "../member/load.js";
import { makePlan } from "../member/plan.js";
import { start } from "../member/start.js";
import { arrive } from "./arrival.js";
import { connect, failureOf } from "./connect.js";
import { depthOf } from "./family.js";
// @ts-expect-error The build generates this module.
import * as wasm from "./glue.js";
import { identify } from "./identity.js";
import { Transports } from "./network.js";
import { withSessionTimes, withTicket } from "./options.js";
import { ownLink } from "./own_link.js";
import { adviceFor } from "./room.js";
import { Seating } from "./seating.js";
import { withTopic } from "./shared_bus.js";
import { SLOT, deleteDatabases } from "./store.js";
import { Succession } from "./succession.js";
import { newTicket } from "./ticket.js";

/** @import { Tab } from "../member/tab.js" */
/** @import { Recovered } from "../webrtc.js" */
/** @import { Identity } from "./identity.js" */
/** @import { Ticket } from "./ticket.js" */

/**
 * @typedef {object} Setup
 * @property {Ticket} ticket
 * @property {Record<string, any>} options
 * @property {Transports} transports
 * @property {boolean} mayBootstrap
 * @property {Recovered} [recovered]
 */

/** @typedef {Setup & { tab: Tab, identity: Identity, succession: Succession }} Stay */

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

/**
 * @param {Record<string, any>} options
 * @param {{ secret?: Uint8Array, identity?: Identity, fillStore?: (name: string) => Promise<Recovered> }} recovery
 */
export async function create(options, { secret, identity, fillStore } = {}) {
  const ticket = await newTicket(withSessionTimes(options), secret);
  try {
    return await enter(ticket, options, { mayBootstrap: true, identity, recovered: await fillStore?.(ticket.name) });
  } catch (error) {
    if (!options.storage) await deleteDatabases(ticket.name).catch(ignore);
    throw error;
  }
}

/**
 * @param {Ticket} ticket
 * @param {Record<string, any>} given
 * @param {{ mayBootstrap?: boolean, identity?: Identity, recovered?: Recovered }} how
 * @returns {Promise<Stay>}
 */
export function enter(ticket, given, { mayBootstrap = false, identity: inherited, recovered } = {}) {
  const [options, bus] = [withTicket(given, ticket), given.signalling];
  const signalling = bus && depthOf(ticket) > 0 ? withTopic(bus, ticket.name) : bus;
  const transports = new Transports({ ...options, signalling, secret: ticket.secret });
  const room = { ticket, transports, options, mayBootstrap, recovered };
  const late = () =>
    failureOf(transports.view()) ??
    new PaxosError("Timeout", "timed out while joining: check the relay, or increase options.timeout");
  return clock.within(options.timeout, late, async (/** @type {AbortSignal} */ timeout) => {
    const signals = [options.signal, timeout];
    await loadWithin(loadWasm, options, timeout);
    const tab = await startTab(room, signals);
    const identified = Promise.resolve(inherited && !options.memberId ? inherited.share() : identify(ticket, options));
    onAbort([tab.leaving], () => identified.then((identity) => identity.release()));
    const succession = new Succession(tab, room);
    try {
      const isReady = () => !mayBootstrap || (tab.seat && transports.isSeatConnected);
      await connect(tab, transports, { signals, timeout: options.timeout }, isReady);
      // A seat answers a read only once its bootstrap is durable.
      if (mayBootstrap) await new Cluster(tab).get(0, { timeout: Infinity, signal: anySignal(...signals) });
      // Nobody has seen the ticket yet, and from here on nothing can bootstrap a cluster with it.
      room.mayBootstrap = false;
      const arrived = mayBootstrap || arrive(tab, transports, timeout, options.signal);
      const all = Promise.all([identified, arrived, depthOf(ticket) > 0 && succession.start(timeout)]);
      const [identity] = await unlessAborted(all, anySignal(options.signal, tab.leaving));
      return { ...room, tab, identity, succession };
    } catch (error) {
      // The device may already have been given a seat.
      leave(tab, Boolean(options.shrink) && !mayBootstrap);
      return tab.fail(error);
    }
  });
}

/** @type {(tab: Tab, handsOver: boolean) => void} */
export function leave(tab, handsOver) {
  Object(tab.spare).handsOver = handsOver;
  tab.leave();
}

/** @type {(room: Setup, signals: AbortSignal[]) => Promise<Tab>} */
async function startTab(room, signals) {
  const { ticket, options, transports } = room;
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
  return tab;
}
