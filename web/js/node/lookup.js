// Resolves names with the system's resolver, which runs in Node's thread pool and cannot be cancelled.
//
// One lookup runs at a time, which leaves threads for the application if it hangs. While it is pending, because it
// hangs or the pool is busy, a name keeps its last addresses. So only a name's first lookup has to wait.

import dns from "node:dns/promises";
import { isIP } from "node:net";

/** @import { LookupAddress } from "node:dns" */

/** How long a name that has addresses waits for newer ones, in milliseconds. */
const LATE_AFTER = 100;

/** Peers announce names, so the number of remembered ones needs a limit. */
const MAX_REMEMBERED = 1024;

/** @type {Map<string, LookupAddress[]>} The latest answers, from the oldest to the newest. */
const remembered = new Map();

/** @type {Map<string, Promise<LookupAddress[]>>} All callers share a name's lookup, or lookups would pile up. */
const pending = new Map();

/** @type {Promise<unknown>} Resolves after the last pending lookup. */
let queue = Promise.resolve();

/** @type {(name: string, found: LookupAddress[]) => void} */
function remember(name, found) {
  remembered.delete(name);
  remembered.set(name, found);
  const [oldest = ""] = remembered.keys();
  if (remembered.size > MAX_REMEMBERED) remembered.delete(oldest);
}

/** @type {(name: string) => Promise<LookupAddress[]>} */
function enqueue(name) {
  const answer = queue.then(() => dns.lookup(name, { all: true }));
  // A name outlasts a failure of the DNS server, but not the answer that it does not exist.
  const forget = (/** @type {NodeJS.ErrnoException} */ { code }) => code === "ENOTFOUND" && remembered.delete(name);
  queue = answer.then((found) => remember(name, found), forget).finally(() => pending.delete(name));
  pending.set(name, answer);
  return answer;
}

/** @type {(name: string) => Promise<LookupAddress[]>} */
async function find(name) {
  const family = isIP(name);
  if (family) return [{ address: name, family }];
  const [answer, last] = [pending.get(name) ?? enqueue(name), remembered.get(name)];
  if (!last) return answer;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, LATE_AFTER, last);
    answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** @type {(name: string) => Promise<string[]>} */
export async function lookup(name) {
  return (await find(name)).map(({ address }) => address);
}

/** @type {import("node:net").LookupFunction} For the option `lookup` of a connection. */
export function lookupToConnect(name, { all }, done) {
  find(name).then(
    (found) => (all || !found[0] ? done(null, found) : done(null, found[0].address, found[0].family)),
    (error) => done(error, []),
  );
}
