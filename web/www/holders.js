// Who holds which lock or leadership, as a node lists them.

import { $, code, el, setText } from "./dom.js";
import { nextPoll } from "./node_cluster.js";
import { redraw } from "./redraw.js";
import { show } from "./value.js";

/**
 * @typedef {{ name: unknown, value: unknown, token: number, session: string | null, since?: string }} Entry
 * @typedef {Entry & { mode?: string, limit?: number, waiters?: number }} Held
 * @typedef {{ locks?: Held[], elections?: Held[], more: boolean, isLocal?: boolean }} Listing
 */

/** The maximum number of rows, and of characters in a name or a holder's description. */
const MAX_ROWS = 100;
const MAX_TEXT = 120;

/** One poll is skipped for each this many holders, so that open pages add little load to a busy node. */
const HOLDERS_PER_POLL = 1000;

export class Holders {
  #cluster;
  #prefix = /** @type {HTMLInputElement} */ ($("holders-prefix"));
  /** Counts the requests, so that a late response does not replace a newer one. */
  #requests = 0;
  #pollsToSkip = 0;

  /** @param {import("./node_cluster.js").NodeCluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
  }

  /** @param {AbortSignal} signal Ends the polling. */
  async follow(signal) {
    this.#prefix.addEventListener("input", () => this.#refresh(), { signal });
    await this.#refresh();
    for (await nextPoll(); !signal.aborted; await nextPoll()) {
      if (this.#pollsToSkip-- <= 0 && !document.hidden) await this.#refresh();
    }
  }

  async #refresh() {
    const [request, prefix] = [++this.#requests, this.#prefix.value];
    const list = (/** @type {string} */ path) => this.#cluster.list(path, { prefix });
    try {
      /** @type {Listing[]} */
      const listings = await Promise.all(["v1/locks", "v1/elections"].map(list));
      if (request !== this.#requests) return;
      const count = draw(listings, prefix, listings.some(({ isLocal }) => isLocal));
      this.#pollsToSkip = Math.floor(count / HOLDERS_PER_POLL);
    } catch (error) {
      if (request === this.#requests) drawFailure(error);
    }
  }
}

/**
 * @param {Listing[]} listings
 * @param {string} prefix
 * @param {boolean} isStale
 * @returns {number} The number of holders.
 */
function draw(listings, prefix, isStale) {
  const all = listings.flatMap(({ locks = [], elections = [] }) => [
    ...locks.map((held) => ({ kind: "lock", held })),
    ...elections.map((held) => ({ kind: "leader", held })),
  ]);
  // A lock that is stuck is among the oldest. Those without a time go last.
  const start = (/** @type {Held} */ { since }) => Date.parse(since ?? "") || Number.MAX_SAFE_INTEGER;
  all.sort((one, other) => start(one.held) - start(other.held));
  redraw("holders", all.slice(0, MAX_ROWS).map(row));
  const isCut = listings.some(({ more }) => more);
  const count = `${isCut ? "At least " : ""}${all.length.toLocaleString("en")} held`;
  const notes = [`${all.length ? count : "None held"}${prefix ? " with this prefix" : ""}.`];
  if (isCut) notes.push("The node lists no more: enter a longer prefix.");
  else if (all.length > MAX_ROWS) notes.push(`These are the ${MAX_ROWS} oldest: enter a prefix to find others.`);
  if (isStale) notes.push("This may be outdated, because the node has no quorum.");
  setText($("holders-note"), notes.join(" "));
  $("holders-panel")?.toggleAttribute("data-outdated", isStale);
  return all.length;
}

/** @param {unknown} error */
function drawFailure(error) {
  const status = error instanceof Error && "status" in error ? error.status : undefined;
  let reason = status && error instanceof Error ? error.message : "the node is not responding";
  if (status === 403) {
    reason = "the pass does not cover locks with this prefix";
    redraw("holders", []);
  }
  const kept = $("holders")?.childElementCount ? " These are the last known holders." : "";
  setText($("holders-note"), `Not available: ${reason}.${kept}`);
  $("holders-panel")?.toggleAttribute("data-outdated", true);
}

/** @param {{ kind: string, held: Held }} item */
function row({ kind, held }) {
  const { name, value, token, session, since } = held;
  const holder = value === true ? "no description" : text(value);
  return el(
    "tr",
    {},
    el("th", { scope: "row" }, code(text(name))),
    el("td", { class: "kind" }, ...describeKind(kind, held).map((line) => el("p", {}, line))),
    el("td", { class: "holder" }, el("p", {}, holder), el("p", { class: "hint" }, code(session ?? ""))),
    el("td", { class: "since" }, since ? new Date(since).toLocaleString() : "unknown"),
    el("td", { class: "fence" }, String(token)),
  );
}

/**
 * Lines such as "counting lock", "limit 2" and "1 waiting". The node omits what the seats do not know.
 *
 * @param {string} kind
 * @param {Held} held
 */
function describeKind(kind, { mode, limit, waiters }) {
  const lines = [mode ? `${mode} ${kind}` : kind];
  if (mode === "counting") lines.push(`limit ${limit}`);
  if (waiters !== undefined) lines.push(`${waiters.toLocaleString("en")} waiting`);
  return lines;
}

/**
 * Escapes the characters with which one name could pass for another, by hiding or reordering text.
 *
 * @param {unknown} value
 */
function text(value) {
  const escape = (/** @type {string} */ character) => `\\u{${character.codePointAt(0)?.toString(16)}}`;
  return show(value, MAX_TEXT).replace(/[\p{Cc}\p{Cf}]/gu, escape);
}
