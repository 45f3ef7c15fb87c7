// The page with a node as its back end. It shows the health, and attaches the playground to the node's HTTP API.

import { $, setText } from "./dom.js";
import { showHealth, showNoHealth } from "./health.js";
import { Holders } from "./holders.js";
import { Keys } from "./keys.js";
import { LocksPanel } from "./locks_panel.js";
import { NodeCluster, nextPoll } from "./node_cluster.js";
import { drawSeats, isUp, named, pulse } from "./seats.js";
import { showSessions } from "./sessions_panel.js";
import { logChanges, showQuorum } from "./status.js";
import { Watch } from "./watch.js";

/** @typedef {import("./status.js").Status} Status */

/** One origin can proxy several clusters, and none may receive another's pass. */
const PASS = `paxoskv-pass ${location.pathname}`;

/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ ($(id));

const pass = sessionStorage.getItem(PASS) || undefined;
const cluster = new NodeCluster(pass);
const access = new AbortController();
/** @type {Status} */
let status = { clusterSize: 0, quorum: false, seats: [] };

fillForms();
run();

async function run() {
  await refresh();
  if (access.signal.aborted) return;
  new Holders(cluster).follow(access.signal);
  runPlayground();
  for (await nextPoll(); !access.signal.aborted; await nextPoll()) await refresh();
}

/** The playground watches every key, so it starts only once it is opened. */
async function runPlayground() {
  const fold = /** @type {HTMLDetailsElement} */ ($("playground"));
  if (!fold.open) await new Promise((resolve) => fold.addEventListener("toggle", resolve, { once: true }));
  const keys = attach();
  for (; !access.signal.aborted; await nextPoll()) {
    keys.followQuorum();
    if (fold.open) await showSessions(cluster, { bucket: input("bucket").value.trim(), prefix: input("prefix").value });
  }
}

function attach() {
  const watch = new Watch();
  const peers = {
    bySession() {},
    get session() {
      return cluster.ownSession;
    },
  };
  watch.attach(cluster, access.signal);
  new LocksPanel().attach(cluster, peers, access.signal);
  const keys = new Keys({ record() {}, changed: pulse, watch: watch.of.bind(watch) });
  keys.attach(cluster, peers, access.signal);
  return keys;
}

async function refresh() {
  try {
    /** @type {import("./health.js").Check} */
    const check = await cluster.read("v1/check");
    const { cluster: name, cluster_size: clusterSize, quorum, seats } = check;
    const before = status;
    status = { clusterSize, quorum, seats };
    cluster.lacksQuorum = !quorum;
    logChanges(before, status);
    setText($("cluster-name"), name);
    document.title = `${name} – PaxosKV`;
    drawSeats(status, () => {}, [], "connected");
    draw("joined", status, advice(status));
    showHealth(check, advice(status));
  } catch (error) {
    const { status: code, message } = Object(error);
    if (code === 401) askForPass(message);
    else if (code === 403) draw("joined", "limited pass", "The seats are shown only with a pass for all keys.");
    else if (code) draw("failed", `error ${code}`, `The status is not available: ${message}`);
    else draw("failed", "no response", "This node is not responding. Start it, or open the page of another node.");
  }
}

/**
 * @param {string} state
 * @param {Status | string} known The status, or the reason why it is unknown.
 * @param {string} text
 */
function draw(state, known, text) {
  document.body.dataset.state = state;
  showQuorum(known);
  setText($("advice"), text);
  if (typeof known === "string") showNoHealth(state === "failed" ? "problem" : "warning", known, text);
  for (const id of ["parliament", "seats"]) $(id)?.toggleAttribute("hidden", typeof known === "string");
}

/** @param {Status} status */
function advice({ seats, quorum, clusterSize }) {
  const needed = Math.floor(clusterSize / 2) + 1;
  const down = seats.slice(0, clusterSize).flatMap((seat) => (isUp(seat) ? [] : seat.seat));
  const remedy = down.length ? ` Check ${named(down)}.` : "";
  if (!quorum) return `Requests fail until ${needed} of ${clusterSize} seats can vote.${remedy}`;
  if (!down.length) return `All seats (voting members) are up. A quorum needs ${needed} of ${clusterSize}.`;
  const margin = clusterSize - down.length - needed;
  return `Degraded: ${margin ? `${margin + 1} more failures` : "one more failure"} would lose the quorum.${remedy}`;
}

/** @param {string} why */
function askForPass(why) {
  access.abort();
  draw("locked", "pass needed", "");
  setText($("pass-problem"), pass ? why : "");
  input("pass-form").hidden = false;
  input("pass").focus();
}

function fillForms() {
  const { bucket = "", prefixes: [prefix = ""] = [] } = claims();
  input("bucket").value = bucket;
  input("prefix").value = prefix;
  input("holders-prefix").value = prefix;
  // A first try on a real cluster must be harmless and reversible.
  input("erasable").checked = true;
  for (const id of ["key", "watch-key"]) input(id).value = `${prefix}hello`;
  for (const id of ["lock-name", "election-name"]) input(id).value = bucket ? "" : `${prefix}example`;
  // A link cannot send the pass.
  input("metrics").hidden = Boolean(pass);
  input("forget-pass").hidden = !pass;
  input("forget-pass").addEventListener("click", () => usePass(""));
  input("pass-form").addEventListener("submit", (event) => {
    event.preventDefault();
    usePass(input("pass").value.trim());
  });
}

/** @param {string} text */
function usePass(text) {
  sessionStorage.setItem(PASS, text);
  location.reload();
}

/** @returns {{ bucket?: string, prefixes?: string[] }} The scope of the pass, for the forms to start in. */
function claims() {
  try {
    const bytes = atob((pass?.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/"));
    const { bucket, prefixes } = JSON.parse(new TextDecoder().decode(Uint8Array.from(bytes, (c) => c.charCodeAt(0))));
    return prefixes.length ? { bucket, prefixes } : {};
  } catch {
    return {};
  }
}
