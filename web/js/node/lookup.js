// DNS lookups. They cannot be cancelled, and share a few threads with the application's. So only one runs per name,
// or they would pile up while the resolver hangs.

import dns from "node:dns/promises";

/** @type {Map<string, Promise<import("node:dns").LookupAddress[]>>} */
const running = new Map();

/** @param {string} name */
function shared(name) {
  const result = running.get(name) ?? dns.lookup(name, { all: true }).finally(() => running.delete(name));
  running.set(name, result);
  return result;
}

/** @type {(name: string) => Promise<string[]>} */
export async function lookup(name) {
  return (await shared(name)).map(({ address }) => address);
}

/** @type {import("node:net").LookupFunction} For the option `lookup` of a connection. */
export function lookupToConnect(name, { all }, done) {
  shared(name).then(
    (found) => (all || !found[0] ? done(null, found) : done(null, found[0].address, found[0].family)),
    (error) => done(error, []),
  );
}
