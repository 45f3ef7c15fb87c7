// Checks the options of `join` and `Seat`.

import { invalid } from "../common/errors.js";
import { read, text } from "../common/options.js";

const SHARED =
  "ws objects secret clusterSize autoReplace sessionGrace suspendAfter peerTimeout heartbeat maxKey maxValue quota " +
  "throwOnLeave defaultTimeout";

/** The largest `maxValue`, in bytes. A frame then stays well below Cloudflare's 32 MiB for a WebSocket message. */
const MAX_VALUE = 16 << 20;

/** Cloudflare adds regions, so their names are not listed here. */
const KINDS = {
  locationHint: {
    expected: 'a region such as "weur", or an array with one for each object',
    read: (/** @type {unknown} */ hint) =>
      [hint].flat().every((region) => typeof region === "string" && region) ? hint : undefined,
  },
};

const USE_SEAT = "use the class Seat, which stores its votes in a Durable Object";

/** Options of the other entry points, and what to do instead. */
const UNSUPPORTED = {
  data: `files do not survive a restart; ${USE_SEAT}`,
  memory: `a Worker can end at any time; ${USE_SEAT}`,
  persist: `there is no IndexedDB; ${USE_SEAT}`,
  spare: "start a Seat with a number above the cluster's size",
  transport: "there are no tabs; `ws` or `objects` selects the transport",
  libp2p: "use `ws`",
  ticket: 'use `ws` and `secret`, or "paxoskv/http" for a pass',
};

/** @type {(method: string, given: any, names: string) => any} */
function readShared(method, given, names) {
  if (typeof given !== "object" || !given) throw invalid("options: expected an object with `ws` or `objects`");
  for (const [name, advice] of Object.entries(UNSUPPORTED)) {
    if (given[name]) throw invalid(`options.${name}: not supported in workerd: ${advice}`);
  }
  const { objects } = given;
  if ("objects" in given && (objects || !(given.ws || given.links)) && typeof objects?.idFromName !== "function") {
    throw invalid("options.objects: expected the binding of a Durable Object class that extends Seat");
  }
  const options = read(method, { ...given, objects: undefined }, `${SHARED} locationHint ${names}`, KINDS);
  if (options.locationHint && !objects) throw invalid("options.locationHint: needs `objects`");
  if (objects && (options.ws || options.links || options.secret)) {
    throw invalid("options.objects: cannot be used with `ws`, `links` or `secret`; the binding grants access");
  }
  if (!objects && !options.ws?.length && !options.links && !options.storage) {
    throw invalid("options: expected `ws`, the addresses of native nodes, or `objects`, the binding of a Seat class");
  }
  if (options.maxValue > MAX_VALUE) throw invalid(`options.maxValue: expected at most ${MAX_VALUE} in workerd`);
  return { ...options, objects, transport: [] };
}

/** @param {any} given */
export function readJoinOptions(given) {
  if (given?.seat && !given.storage) throw invalid(`options.seat: needs \`storage\` in workerd; ${USE_SEAT}`);
  if (given?.seat && given.objects) throw invalid(`options.seat: cannot be used with \`objects\`; ${USE_SEAT}`);
  return readShared("join", given, "seat storage links timeout signal");
}

/** @param {any} given */
export function readSeatOptions(given) {
  if (!given) throw invalid("Seat has no options: extend it, and call super(ctx, env, { cluster, ws or objects })");
  const cluster = text(given.cluster, "options.cluster");
  return { ...readShared("Seat", { ...given, cluster: undefined }, "cluster"), cluster };
}

/**
 * Reads the options of a method whose only option is a flag.
 *
 * @type {(method: string, given: any, name: string) => boolean}
 */
export function readFlag(method, given, name) {
  read(method, typeof given === "object" ? { ...given, [name]: undefined } : given, name);
  const flag = given?.[name] ?? false;
  if (typeof flag !== "boolean") throw invalid(`options.${name}: expected true or false`);
  return flag;
}
