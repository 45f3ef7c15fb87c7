// The log of events, newest first, and the errors, each with what to do about it.

import { HOST, SELF } from "./config.js";
import { $, code, el, setText } from "./dom.js";

const EVENTS = 200;
const ERRORS = 20;

const time = () =>
  new Date().toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: "2-digit", hour12: false });

/** One line of the timeline. Its kind is one of: cluster, key, call, lock, lead, notice, wrong. */
export function log(kind, ...parts) {
  const list = $("timeline");
  const at = time();
  list.prepend(
    el("li", { "data-kind": kind }, el("time", { datetime: new Date().toISOString() }, at), el("span", {}, ...parts)),
  );
  while (list.childElementCount > EVENTS) list.lastElementChild.remove();
  setText(
    $("timeline-count"),
    `${list.childElementCount}${list.childElementCount === EVENTS ? ", older ones are dropped" : ""}`,
  );
}

const ADVICE = {
  NoQuorum: "More than half of the seats must be up. Open this page in another tab, then retry.",
  Timeout: "The request may have taken effect. Get the key to find out.",
  WriteOnce: "Use Set on a new key, or put one as mutable.",
  Unsupported: "Start or upgrade all nodes, and reload older tabs.",
  LeaseEnded: `The session or key to attach to has ended. Retry to use a new session of this ${SELF}.`,
  TooLarge: "Keys are limited to 4 KiB and values to 1 MiB by default. Store large data elsewhere, and put its URL.",
  Closed: `This ${SELF} has left the cluster. Reload the page to join again.`,
  Storage: "This seat cannot vote until its store reopens. Free some disk space, then reload the page.",
  Refused:
    "Check the cluster’s name, size and secret, and that the page is served over https or from localhost.",
  InvalidArgument: "Nothing was changed. Correct the arguments and retry.",
  StoreFull: "Erase some keys to make room.",
  Overloaded: "Too many requests are in progress. Retry later.",
  Package: "Build the package with “cargo xtask web”, and serve “web” (both “pkg” and “www”).",
  ...(HOST === "node" && {
    NoQuorum: "More than half of the seats must be up. Start the missing nodes, then retry.",
    Closed: "Check that the node is running, or open the page of another node.",
    Storage: "Check this node’s disk and its log.",
    Refused: "Check the pass. Behind a proxy, also check the node’s --allow-host and --allow-origin.",
  }),
  ...(HOST === "device" && {
    NoQuorum: "More than half of the seats must be up. Open the room on the missing devices, then retry.",
    Unsupported: "Reload the page on every device.",
    Refused: "Check the invitation and the relay, then retry.",
  }),
};

/** Shows an error. A call that was aborted on purpose is no error. */
export function showError(doing, error) {
  if (error?.name === "AbortError") return;
  const name = error?.code ?? error?.name ?? "Error";
  const message = error?.message ?? String(error);
  const list = $("problems");
  $("no-problems").hidden = true;
  $("problems-panel").open = true;
  list.prepend(
    el(
      "li",
      { "data-code": name },
      el("p", { class: "what" }, code(name), " ", el("span", {}, doing), el("time", {}, time())),
      el("p", { class: "why" }, message),
      el(
        "p",
        { class: "do" },
        ADVICE[name] ?? "Reload the page. If it happens again, check the browser console.",
      ),
    ),
  );
  while (list.childElementCount > ERRORS) list.lastElementChild.remove();
  log("wrong", doing, ": ", code(name), " ", message);
}
