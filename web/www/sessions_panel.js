// What each session holds, as a node lists it.

import { $, code, el, setText } from "./dom.js";
import { show } from "./value.js";

/** @typedef {Record<string, unknown> & { token: number, since?: string }} Hold */

/** The maximum number of sessions shown, and of entries shown for each. */
const MOST = 50;

/**
 * @param {import("./node_cluster.js").NodeCluster} cluster
 * @param {{ bucket: string, prefix: string }} scope
 */
export async function showSessions(cluster, scope) {
  const list = $("sessions");
  try {
    /** @type {{ sessions: { session: string, holds: Hold[] }[], more: boolean, isLocal?: boolean }} */
    const { sessions, more, isLocal } = await cluster.list("v1/sessions", scope);
    const items = sessions.slice(0, MOST).map(({ session, holds }) => {
      return el("li", {}, ...holds.slice(0, MOST).map(describe), el("p", { class: "hint" }, code(session)));
    });
    // Replacing unchanged items would clear the user's selection.
    if (list?.textContent !== items.map((item) => item.textContent).join("")) list?.replaceChildren(...items);
    const isCut = more || sessions.length > MOST || sessions.some(({ holds }) => holds.length > MOST);
    const note = `${items.length ? "Held" : "No held"} locks, leaderships or keys`;
    const where = scope.prefix ? " with this prefix" : "";
    const summary = isCut ? "This list is incomplete. Enter a prefix under “Keys”." : note + where;
    setText($("sessions-note"), isLocal ? "This list may be outdated, because the node has no quorum." : summary);
  } catch (error) {
    list?.replaceChildren();
    setText($("sessions-note"), `Not available: ${Object(error).message}`);
  }
}

/** @param {Hold} hold */
function describe(hold) {
  const kind = ["lock", "election"].find((name) => name in hold) ?? "key";
  const holder = kind === "key" || hold.value === true ? "" : ` by ${show(hold.value, 60)}`;
  const since = hold.since ? `, since ${new Date(hold.since).toLocaleString()}` : "";
  return el("p", {}, `${kind} `, code(show(hold[kind], 60)), `${holder}, token ${hold.token}${since}`);
}
