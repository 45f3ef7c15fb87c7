// The top of a node's page: a verdict, the seats, the store's size and the findings, all from `/v1/check`.

import { $, code, el, setText } from "./dom.js";
import { redraw } from "./redraw.js";
import { isUp } from "./seats.js";

/**
 * @typedef {"ok" | "warning" | "problem"} Level
 * @typedef {{ check: string, level: Level, detail: string }} Finding
 * @typedef {object} Seat
 * @property {number} seat
 * @property {"self" | "connected" | "lost" | "empty" | "waiting"} state
 * @property {string | null} version
 * @property {"direct" | "relayed" | null} link
 * @property {number} [copied]
 * @typedef {object} Check
 * @property {string} cluster
 * @property {number} cluster_size
 * @property {boolean} quorum
 * @property {Seat[]} seats
 * @property {string[][]} [addresses] Those of each item of `seats`.
 * @property {number[]} [not_voting]
 * @property {number} [store_bytes]
 * @property {number} [quota_bytes]
 * @property {number} missed_decisions
 * @property {Finding[]} findings
 */

/** The share of the quota above which `paxoskv check` fails. */
const NEARLY_FULL = 0.8;

const UNITS = ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/** The time of the last report, which stays on the page while there is no newer one. */
let reportedAt = "";

/**
 * @param {Check} check
 * @param {string} advice
 */
export function showHealth(check, advice) {
  reportedAt = new Date().toLocaleTimeString();
  const count = (/** @type {Level} */ level) => check.findings.filter((found) => found.level === level).length;
  const [problems, warnings] = [count("problem"), count("warning")];
  if (!check.quorum) showVerdict("problem", "No quorum", advice);
  else if (problems) showVerdict("problem", counted(problems, "problem"), advice);
  else if (warnings) showVerdict("warning", counted(warnings, "warning"), advice);
  else showVerdict("ok", "Healthy", advice);
  setText($("health-time"), `Updated at ${reportedAt}`);
  $("health")?.setAttribute("data-report", "current");
  redraw("health-seats", check.seats.flatMap((seat, at) => [seatRow(seat, check), ...addressRows(check, at)]));
  redraw("findings", check.findings.map(findingItem));
  showStore(check);
}

/**
 * @param {Level} level
 * @param {string} title
 * @param {string} reason Why there is no report.
 */
export function showNoHealth(level, title, reason) {
  showVerdict(level, title, reason);
  setText($("health-time"), reportedAt && `Below is the last report, from ${reportedAt}`);
  $("health")?.setAttribute("data-report", reportedAt ? "outdated" : "none");
}

/**
 * @param {Level} level
 * @param {string} title
 * @param {string} text
 */
function showVerdict(level, title, text) {
  $("verdict")?.setAttribute("data-level", level);
  setText($("verdict-title"), title);
  setText($("verdict-text"), text);
}

/**
 * @param {Seat} seat
 * @param {Check} check
 */
function seatRow(seat, check) {
  const [level, state] = stateOf(seat, check);
  return el(
    "tr",
    { "data-seat": seat.seat },
    el("th", { scope: "row" }, String(seat.seat)),
    el("td", { class: "vote" }, el("span", { class: "tag", "data-level": level }, state)),
    el("td", { class: "release" }, seat.version ?? "unknown"),
    el("td", { class: "lag" }, lagOf(seat, check)),
    el("td", { class: "path" }, linkOf(seat)),
  );
}

/**
 * A row of its own, because an address can be as wide as the table.
 *
 * @param {Check} check
 * @param {number} at The seat's index.
 */
function addressRows({ addresses }, at) {
  const [first, ...others] = addresses?.[at] ?? [];
  if (!first) return [];
  const more = others.length ? el("span", { title: others.join("\n") }, ` and ${others.length} more`) : null;
  return [el("tr", { class: "address" }, el("td"), el("td", { colspan: 4 }, code(first), more))];
}

/**
 * @param {Seat} seat
 * @param {Check} check
 * @returns {[Level, string]}
 */
function stateOf(seat, { not_voting: notVoting = [] }) {
  if (seat.state === "waiting") return ["ok", "spare"];
  if (seat.state === "lost") return ["problem", "down"];
  return isUp(seat) && !notVoting.includes(seat.seat) ? ["ok", "up"] : ["problem", "no vote"];
}

/**
 * Another seat's lag is behind this node, and this node's is behind the others.
 *
 * @param {Seat} seat
 * @param {Check} check
 */
function lagOf(seat, { missed_decisions: missed, quorum }) {
  if (seat.state === "self" && missed) return `${counted(missed, "decision")} to fetch`;
  if (seat.state === "self") return quorum ? "none" : "unknown";
  if (seat.copied === undefined) return isUp(seat) ? "none" : "unknown";
  return seat.copied < 100 ? `copied ${seat.copied} %` : "none";
}

/** @param {Seat} seat */
function linkOf({ state, link }) {
  if (state === "self") return "this node";
  return link ?? (state === "connected" || state === "waiting" ? "connected" : "none");
}

/** @param {Finding} finding */
function findingItem({ check, level, detail }) {
  const parts = detail.split("`").map((part, index) => (index % 2 ? code(part) : part));
  return el(
    "li",
    { "data-check": check },
    el("span", { class: "tag", "data-level": level }, level),
    el("p", {}, el("strong", {}, `${check}: `), ...parts),
  );
}

/** @param {Check} check */
function showStore({ store_bytes: used, quota_bytes: quota }) {
  const bar = $("store-bar");
  const isKnown = used !== undefined && quota !== undefined && quota > 0;
  bar?.toggleAttribute("hidden", !isKnown);
  setText($("store-size"), isKnown ? `${size(used)} of ${size(quota)}` : "No seat has reported its size");
  setText($("store-share"), isKnown ? `${Math.floor((100 * used) / quota)} % of the quota` : "");
  if (!isKnown) return;
  bar?.setAttribute("data-level", used / quota > NEARLY_FULL ? "problem" : "ok");
  bar?.style.setProperty("--share", String(Math.min(used / quota, 1)));
}

/** @param {number} bytes */
function size(bytes) {
  const power = Math.floor(Math.log2(Math.max(bytes, 1)) / 10);
  return `${(bytes / 1024 ** power).toLocaleString("en", { maximumFractionDigits: 1 })} ${UNITS[power]}`;
}

/**
 * @param {number} number
 * @param {string} noun
 */
function counted(number, noun) {
  return `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;
}
