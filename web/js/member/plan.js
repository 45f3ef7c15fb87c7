// The options of `join`, and what follows from them.

import { decode } from "../common/decode.js";
import { invalid } from "../common/errors.js";
import { toError } from "./calls.js";

export const OPTIONS =
  "clusterSize transport ws libp2p seat spare autoReplace secret ticket memory data persist sessionSilence sessionGrace " +
  "suspendAfter peerTimeout heartbeat maxKey maxValue quota storage links throwOnLeave defaultTimeout timeout signal";

/** The seats of a cluster unless the options say otherwise. */
export const SIZE = 3;

/**
 * How long a tab among tabs may be silent, in milliseconds. Tabs notice at once that another has left, so a long time costs nothing, and a page
 * that is busy, or shows a dialog, does not lose its locks. Its last heartbeat may be some seconds older than its silence.
 */
const SILENCE = 60_000;

/** How long a tab that had its seat's data in memory has to be away until another one gets the seat. */
const REPLACE_IN_MEMORY = 2_000;

export const seatsUpTo = (size) => Array.from({ length: size }, (_, at) => at + 1);

/** Links to native nodes are a good part of the download, so there are several builds. Each refuses what it cannot do, and names the one that can. */
function checkBuild(wasm, { ws = [], libp2p = [], ticket }) {
  const option = libp2p.length > 0 ? "libp2p" : ticket !== undefined && "ticket";
  if (option && buildOf(wasm) !== "libp2p") {
    throw invalid(`options.${option}: not supported by this build; import "paxoskv/libp2p" instead`);
  }
  if (ws.length > 0 && buildOf(wasm) === "") {
    throw invalid('options.ws: not supported by this build; import "paxoskv/ws" instead');
  }
}

/** The folder of a build in the package. */
export const buildOf = (wasm) => ("readTicket" in wasm ? "libp2p" : "hasWebSockets" in wasm ? "ws" : "");

/** What a ticket says. A browser dials WebSockets only. */
function readTicket(wasm, text) {
  let ticket;
  try {
    ticket = decode(wasm.readTicket(text));
  } catch (thrown) {
    throw toError(thrown);
  }
  const ws = ticket.addresses.filter((address) => !address.startsWith("/"));
  const libp2p = ticket.addresses.filter((address) => /^\/.*\/(ws|p2p-circuit)/.test(address));
  if (ws.length + libp2p.length === 0) {
    throw invalid(
      "options.ticket: no address that a browser can dial; start a node with, for example, " +
        "--libp2p-listen /ip4/0.0.0.0/tcp/7421/ws",
    );
  }
  return { ...ticket, ws, libp2p, secret: ticket.secret && Uint8Array.from(ticket.secret) };
}

function checkLinks(transports, { ws, libp2p }) {
  if (transports.includes("ws") && ws.length === 0) {
    throw invalid("options.ws: expected node addresses, like ws://127.0.0.1:7401");
  }
  if (transports.includes("libp2p") && libp2p.length === 0) {
    throw invalid("options.libp2p: expected node multiaddrs, like /ip4/127.0.0.1/tcp/7411/ws");
  }
  if (ws.length > 0 && !globalThis.WebSocket) {
    throw invalid("options.ws: WebSocket is not available; use Node 22 or later");
  }
}

function checkFolder({ data, memory, transport }, tabs, seats) {
  if (data === undefined) return;
  if (!globalThis["process"]?.getBuiltinModule) throw invalid("options.data: no file system; browsers use IndexedDB");
  if (memory) throw invalid("options.data: cannot be used with `memory`");
  if (tabs && transport) throw invalid("options.data: cannot be used with the tabs transport");
  if (tabs) {
    throw invalid(
      'options.data: needs the addresses of other nodes in `ws` (import "paxoskv/ws"), or `links`; ' +
        "for a single node, set clusterSize: 1 and transport: []",
    );
  }
  if (seats.length !== 1) throw invalid("options.data: needs exactly one `seat`, given as a number");
}

function checkStorageHook({ storage, memory, data }, { tabs, dials, seats, size }) {
  if (!storage) return;
  if (memory || data !== undefined || tabs) {
    throw invalid("options.storage: cannot be used with `memory`, `data` or the tabs transport");
  }
  if (seats.length !== 1) throw invalid("options.storage: needs exactly one `seat`, given as a number");
  if (!dials && size > 1) throw invalid("options.storage: needs `links` or `ws` to reach other seats, or clusterSize: 1");
}

function checkLinksHook({ links, secret }, { tabs, dialsNodes, usesIndexedDb }) {
  if (!links) return;
  if (tabs) throw invalid("options.links: cannot be used with the tabs transport");
  if (secret && !dialsNodes) {
    throw invalid("options.secret: does not protect custom `links`; authenticate and encrypt them in the transport");
  }
  if (usesIndexedDb && !globalThis.indexedDB) {
    throw invalid("options.seat: there is no IndexedDB for the seat's store; set `storage`, `data` or `memory`");
  }
}

function checkSpare({ spare, seat, memory }, tabs, dials) {
  if (!spare) return;
  if (!dials) throw invalid("options.spare: needs the addresses of other nodes in `ws` or `libp2p`, or `links`");
  if (memory || tabs) throw invalid(`options.spare: cannot be used with ${memory ? "`memory`" : "the tabs transport"}`);
  if (seat?.length !== 1) throw invalid("options.spare: needs exactly one `seat`, given as a number");
}

/** The times of sessions. A session is suspended before its grace is over. */
function times({ sessionSilence, sessionGrace, suspendAfter }, isAmongTabs) {
  const silence = sessionSilence ?? (isAmongTabs ? SILENCE : undefined);
  if (sessionGrace !== undefined) return { sessionGrace, suspendAfter: suspendAfter ?? Math.max(sessionGrace / 2, 10) };
  return silence === undefined ? { suspendAfter } : { sessionGrace: silence * 1.5, suspendAfter: suspendAfter ?? silence * 1.25 };
}

/** The plan for options that have been read. `hasChosenSeat` is whether `seat: "free"` led to `options.seat`. */
export function makePlan(wasm, name, options, hasChosenSeat = false) {
  checkBuild(wasm, options);
  const ticket = options.ticket === undefined ? undefined : readTicket(wasm, options.ticket);
  const [ws, libp2p] = ["ws", "libp2p"].map((kind) => [...(ticket?.[kind] ?? []), ...(options[kind] ?? [])]);
  const { storage, links } = options;
  const dialsNodes = ws.length + libp2p.length > 0;
  const dials = dialsNodes || Boolean(links);
  const transports = options.transport ?? (dials || storage ? [] : ["tabs"]);
  checkLinks(transports, { ws, libp2p });
  const tabs = transports.includes("tabs");
  const size = options.clusterSize ?? ticket?.clusterSize ?? SIZE;
  const seats = options.seat ?? (tabs ? seatsUpTo(size) : dials ? [] : [1]);
  // The cluster of a ticket is there, and the seat may be one that it gets later.
  const beyond = seats.find((seat) => seat > size && !ticket && !options.spare);
  if (beyond) throw invalid(`options.seat: ${beyond} is not in a cluster of ${size}`);
  const usesIndexedDb = !options.memory && options.data === undefined && !storage && seats.length > 0;
  checkStorageHook(options, { tabs, dials, seats, size });
  checkLinksHook(options, { tabs, dialsNodes, usesIndexedDb });
  checkFolder(options, tabs, seats);
  checkSpare(options, tabs, dials);
  const { memory = false, spare = false, autoReplace, data, heartbeat, maxKey, maxValue, quota } = options;
  // Links between tabs close after seven times this, and a busy tab then loses its seats.
  const { peerTimeout = tabs ? 3000 : undefined } = options;
  const anySeat = tabs && !options.seat;
  // What a seat in memory has promised would be lost when it is given up.
  const fills = anySeat && !dials && !memory;
  const queues = tabs && !dials && !memory;
  const isJoiner = hasChosenSeat || (Boolean(ticket) && (anySeat || seats.some((seat) => seat !== 1)));
  return {
    wasm,
    name: ticket?.cluster ?? name,
    /** Since a ticket was made the cluster may have got another size, which matters to nobody without a seat. */
    size: seats.length > 0 && !spare ? size : options.clusterSize,
    /** So many seats the cluster of a ticket is to have. */
    sizeByTicket: ticket?.clusterSize,
    /** Seats that this tab may take, the preferred one first. Without any it is an observer. */
    seats,
    /** Whether this tab may take any seat, also such as the cluster gets later. */
    anySeat,
    /** Whether it joins a cluster of any size, and waits there for a seat. */
    isSpare: spare,
    /** Whether it never proposes a new cluster, because another device may have chosen the same seat. */
    isJoiner,
    /** Whether this tab also holds the seats that no other tab takes. */
    fills,
    /** Whether all members are tabs of this browser, which queue for locks in its database. */
    queues,
    /** Whether other tabs of this origin are linked. */
    tabs,
    /** Whether tabs of this origin share out seats by locks, since two tabs must not open one store. */
    locksSeats: tabs || usesIndexedDb,
    /** Whether its calls depend on seats in this origin's IndexedDB. */
    usesSiteData: queues || usesIndexedDb,
    memory,
    data,
    storage,
    links,
    /** Whether it has links to anything but tabs. */
    dials,
    persist: options.persist ?? true,
    throwOnLeave: options.throwOnLeave,
    defaultTimeout: options.defaultTimeout ?? Infinity,
    /** For `start` in `src/start.rs`. */
    setup: {
      ...{ ws, libp2p, secret: options.secret ?? ticket?.secret, peerTimeout, heartbeat, maxKey, maxValue, quota },
      ...times(options, tabs && !dials),
      autoReplace: autoReplace ?? (memory ? REPLACE_IN_MEMORY : undefined),
      firstSeatFounds: fills || isJoiner,
    },
  };
}
