// Resolving a name as the C library does, but without a thread: from the hosts file, and then from DNS.
//
// It never guesses. Where the system would first ask a source that is not implemented here, there is no answer.

import dns from "node:dns/promises";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";

/** @import { LookupAddress } from "node:dns" */

/** The limits of a query. `timeout` is in milliseconds. */
const QUERY = { timeout: 1000, tries: 2 };

/**
 * Returns no addresses if the name does not exist, and `undefined` if only the system can tell. It never rejects.
 *
 * @type {(name: string, signal: AbortSignal) => Promise<LookupAddress[] | undefined>}
 */
export async function resolveDirectly(name, signal) {
  try {
    for (const source of sourcesOf(name)) {
      if (source !== "files" && source !== "dns") return undefined;
      const ips = source === "files" ? inHostsFile(name) : await inDns(name, signal);
      if (ips.length > 0) return hasOwnOrder(ips) ? undefined : inOrder(ips);
    }
    return [];
  } catch {
    // A server has failed, or a sandbox forbids this.
    return undefined;
  }
}

/**
 * The words of each line of a system file that contains `text`, in lower case and without comments. The read is
 * synchronous, because any other would use the pool.
 *
 * @type {(path: string, text?: string) => string[][]}
 */
function linesOf(path, text = "") {
  try {
    const lines = readFileSync(path, "latin1").toLowerCase().split("\n");
    return lines.filter((line) => line.includes(text)).map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === "ENOENT") return [];
    throw error;
  }
}

/** @type {(name: string) => string[]} What the system would ask, in the terms of `nsswitch.conf`. */
function sourcesOf(name) {
  // These have rules for each domain, which `dns.Resolver` does not know.
  if (process.platform !== "linux") return ["files", "system"];
  const line = linesOf("/etc/nsswitch.conf").find(([first]) => first?.startsWith("hosts:"));
  const sources = line?.join(" ").slice("hosts:".length) ?? "files dns";
  const minimalMdns = /mdns[46]?_minimal( \[notfound=return\])?/g;
  return (/\.local\.?$/i.test(name) ? sources : sources.replace(minimalMdns, "")).trim().split(/\s+/);
}

/** @param {string} name */
function inHostsFile(name) {
  const windows = `${process.env.SystemRoot}\\System32\\drivers\\etc\\hosts`;
  const wanted = name.toLowerCase();
  const lines = linesOf(process.platform === "win32" ? windows : "/etc/hosts", wanted);
  return lines.flatMap(([ip = "", ...names]) => (isIP(ip) && names.includes(wanted) ? [ip] : []));
}

/** @type {(name: string) => string[]} The absolute names to try, by the rules of resolv.conf(5). */
function candidatesOf(name) {
  if (name.endsWith(".")) return [name];
  const { LOCALDOMAIN, RES_OPTIONS = "" } = process.env;
  const lines = linesOf("/etc/resolv.conf");
  const configured = lines.findLast(([key]) => key === "search" || key === "domain")?.slice(1);
  const domains = LOCALDOMAIN?.split(/\s+/) ?? configured ?? [hostname().replace(/^[^.]*\.?/, "")];
  const options = [...lines.filter(([key]) => key === "options").flat(), ...RES_OPTIONS.split(/\s+/)];
  const ndots = Number(options.findLast((option) => option.startsWith("ndots:"))?.slice("ndots:".length) ?? 1);
  const suffixes = domains.map((domain) => domain.replace(/\.$/, "")).filter(Boolean);
  const searched = suffixes.map((suffix) => `${name}.${suffix}.`);
  return name.split(".").length > ndots ? [`${name}.`, ...searched] : [...searched, `${name}.`];
}

/** @type {(name: string, signal: AbortSignal) => Promise<string[]>} Rejects unless the answer is complete. */
async function inDns(name, signal) {
  // A new one reads the current servers, and ignores those that the application has set for itself.
  const resolver = new dns.Resolver(QUERY);
  const cancel = () => resolver.cancel();
  const orNone = (/** @type {NodeJS.ErrnoException} */ error) =>
    error.code === "ENOTFOUND" || error.code === "ENODATA" ? [] : Promise.reject(error);
  signal.addEventListener("abort", cancel);
  try {
    for (const candidate of candidatesOf(name)) {
      const queries = [resolver.resolve4(candidate), resolver.resolve6(candidate)];
      const ips = (await Promise.all(queries.map((query) => query.catch(orNone)))).flat();
      if (ips.length > 0) return ips;
    }
    return [];
  } finally {
    signal.removeEventListener("abort", cancel);
    cancel();
  }
}

/** @type {(ips: string[]) => boolean} Whether `gai.conf` may put these in another order than `inOrder` does. */
function hasOwnOrder(ips) {
  return new Set(ips.map(isIP)).size > 1 && linesOf("/etc/gai.conf").some(([keyword]) => keyword);
}

/**
 * An instance binds the first address that is its own, so every process must see those in the system's order, which
 * prefers IPv6. Another machine's IPv6 address comes last, because there may be no route to it.
 *
 * @type {(ips: string[]) => LookupAddress[]}
 */
function inOrder(ips) {
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const prefersIpv4 = dns.getDefaultResultOrder?.() === "ipv4first";
  const rank = (/** @type {LookupAddress} */ { address, family }) => {
    if (family === 4) return 1;
    return !prefersIpv4 && own.some((ip) => ip.address === address) ? 0 : 2;
  };
  const found = [...new Set(ips)].map((address) => ({ address, family: isIP(address) }));
  return found.sort((one, other) => rank(one) - rank(other));
}
