// Resolving names without depending on Node's thread pool.
//
// Only the system's resolver knows every source of names, but it runs in that pool and cannot be cancelled. So one
// lookup runs at a time, which leaves threads for the application's if it hangs. If it is late, because it hangs or the
// pool is busy, the name is resolved directly, or else keeps its last addresses. Deno and Bun have other pools, which
// hung lookups can fill too.

import dns from "node:dns/promises";
import { isIP } from "node:net";

import { ignore } from "../common/errors.js";
import { resolveDirectly } from "./resolver.js";

/** @import { LookupAddress } from "node:dns" */

/** When the system's answer is late, in milliseconds. */
const LATE_AFTER = 100;

/** Peers announce names, so the number of remembered ones needs a limit. */
const MAX_REMEMBERED = 1024;

/** @type {Map<string, LookupAddress[]>} The latest answers, from the oldest to the newest. */
const remembered = new Map();

/** @type {Map<string, Lookup>} The lookups that the system has yet to answer. */
const unanswered = new Map();

/** @type {Promise<unknown>} Resolves after the last of them. */
let queue = Promise.resolve();

/** @type {(name: string, found: LookupAddress[] | undefined) => void} */
function remember(name, found) {
  remembered.delete(name);
  if (found?.length) remembered.set(name, found);
  const [oldest = ""] = remembered.keys();
  if (remembered.size > MAX_REMEMBERED) remembered.delete(oldest);
}

/** One request to the system's resolver. All callers share it, or requests would pile up. */
class Lookup {
  #name;
  #system;
  /** Resolves once the system has answered or is late. */
  #due;
  #answered = new AbortController();
  /** @type {Promise<LookupAddress[] | undefined> | undefined} */
  #direct;

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
    this.#system = queue.then(() => dns.lookup(name, { all: true }));
    queue = this.#system.catch(ignore).then((found) => {
      unanswered.delete(name);
      remember(name, found ?? undefined);
      this.#answered.abort();
    });
    this.#due = new Promise((resolve) => {
      const timer = setTimeout(resolve, LATE_AFTER);
      this.#answered.signal.addEventListener("abort", () => resolve(clearTimeout(timer)));
    });
  }

  async result() {
    await this.#due;
    if (this.#answered.signal.aborted) return this.#system;
    this.#direct ??= this.#bypass().finally(() => (this.#direct = undefined));
    return (await this.#direct) ?? this.#system;
  }

  async #bypass() {
    const { signal } = this.#answered;
    const found = await resolveDirectly(this.#name, signal);
    if (signal.aborted) return undefined;
    if (found) remember(this.#name, found);
    if (found?.length === 0) throw Object.assign(new Error(`lookup ENOTFOUND ${this.#name}`), { code: "ENOTFOUND" });
    return remembered.get(this.#name);
  }
}

/** @type {(name: string) => Promise<LookupAddress[]>} */
async function find(name) {
  const family = isIP(name);
  if (family) return [{ address: name, family }];
  const running = unanswered.get(name) ?? new Lookup(name);
  unanswered.set(name, running);
  return running.result();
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
