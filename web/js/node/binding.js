// Resolving the peers, and finding an address of the instance's own. `node/src/native/instance/binding.rs` has the same
// rules.

import { isIP } from "node:net";

import { clock } from "../common/clock.js";
import { ignore, invalid, messageOf } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";
import { lookup } from "./lookup.js";
import { authority, isLoopback } from "./server.js";

/** @import { Server } from "./server.js" */
/** @typedef {{ isName: boolean, listed: { host: string, port: number }[] }} Peers */

/** A name that takes longer is tried again later. In milliseconds. */
const LOOKUP_TIMEOUT = 3000;

/** Where IPv6 is available, its wildcard also accepts IPv4. */
const WILDCARD = ["::", "0.0.0.0"];

const EXHAUSTED = "there is no free file descriptor: raise the open-file limit";

/** @type {(name: string) => Promise<string[]>} */
function lookupOrNone(name) {
  const finding = (/** @type {AbortSignal} */ late) => unlessAborted(lookup(name), late);
  return isIP(name) ? Promise.resolve([name]) : clock.within(LOOKUP_TIMEOUT, ignore, finding).catch(() => []);
}

/** @param {string} address */
function needsSecret(address) {
  return invalid(`options.secret: required, because ${address} is reachable from other machines`);
}

/** @type {(server: Server, address: string, hasSecret: boolean) => Promise<void>} For the option `listen`. */
export async function bindGiven(server, address, hasSecret) {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:/]+)):(\d{1,5})$/.exec(address) ?? [];
  const host = bracketed ?? plain;
  if (!host || Number(port) > 65_535) throw invalid("options.listen: expected host:port, such as 0.0.0.0:7401");
  const ips = await lookupOrNone(host);
  if (!hasSecret && !ips.every(isLoopback)) throw needsSecret(address);
  const result = await bindFirst(server, ips, Number(port));
  if (result === "in use") throw invalid(`options.listen: ${address} is in use: stop that process, or omit \`listen\``);
  if (result === "exhausted") throw invalid(`options.listen: cannot listen on ${address}: ${EXHAUSTED}`);
  if (result === "elsewhere") throw invalid(`options.listen: ${address} is not an address of this machine`);
}

/** @type {(server: Server, host: string) => Promise<void>} Binds any free port of a loopback address. */
export async function bindPrivate(server, host) {
  const result = await bindFirst(server, host === "localhost" ? ["127.0.0.1", "::1"] : [host], 0);
  const why = result === "exhausted" ? EXHAUSTED : "it has no free port, or is not an address of this machine";
  if (result !== "bound") throw invalid(`options.peers: cannot listen on ${host}: ${why}`);
}

/** @type {(server: Server, peers: Peers, hasSecret: boolean) => Promise<boolean>} Returns whether one was free. */
export async function bindListed(server, { isName, listed }, hasSecret) {
  const found = await Promise.all(listed.map(async (peer) => ({ ...peer, ips: await lookupOrNone(peer.host) })));
  const isLocal = (/** @type {{ ips: string[] }} */ { ips }) => ips.length > 0 && ips.every(isLoopback);
  const open = found.find(({ ips }) => !ips.every(isLoopback));
  if (open && !hasSecret) throw needsSecret(authority(open.host, open.port));
  const candidates = found.flatMap((peer) => {
    if (isName) return peer.ips.filter(isLoopback).map((ip) => ({ ...peer, ips: [ip] }));
    // Debian maps a machine's own name to a loopback address, which its peers cannot reach.
    const isOwnName = hasSecret && !isIP(peer.host) && isLocal(peer) && !found.every(isLocal);
    return [isOwnName ? { ...peer, ips: WILDCARD } : peer];
  });
  let isListed = false;
  for (const { ips, port } of candidates) {
    const result = await bindFirst(server, ips, port);
    if (result === "bound") return true;
    // The instance tries again later.
    if (result === "exhausted") return false;
    isListed ||= result === "in use";
  }
  // A name may list this instance only later, or with both an IPv4 and an IPv6 address.
  const [name] = listed;
  if (!isName || isListed || !name) return false;
  if (!hasSecret) throw needsSecret(authority(name.host, name.port));
  return (await bindFirst(server, WILDCARD, name.port)) === "bound";
}

/**
 * The addresses are those of one peer, so if one is in use, another process is that peer.
 *
 * @type {(server: Server, ips: string[], port: number) => Promise<"bound" | "in use" | "elsewhere" | "exhausted">}
 */
async function bindFirst(server, ips, port) {
  for (const ip of ips) {
    try {
      await server.listen(ip, port);
      return "bound";
    } catch (error) {
      const { code } = /** @type {NodeJS.ErrnoException} */ (error);
      if (code === "EADDRINUSE") return "in use";
      if (code === "EMFILE" || code === "ENFILE") return "exhausted";
      if (code === "EACCES") throw invalid(`cannot listen on ${authority(ip, port)}: ${messageOf(error)}`);
    }
  }
  return "elsewhere";
}
