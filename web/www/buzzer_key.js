// The buzzer's key, as a row of the table of keys. It is in a bucket of its own, which the table would not show.

import { BUZZER_BUCKET } from "./config.js";
import { $, el } from "./dom.js";
import { show, version } from "./value.js";

/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ ($(id));

/** @type {(key: string, state: import("../js/webrtc.js").State | undefined) => void} */
export function drawBuzzerKey(key, state) {
  if (!state || state.vacant) return input("buzzer-key").replaceChildren();
  const onclick = () => {
    [input("key").value, input("bucket").value] = [key, BUZZER_BUCKET];
    input("bucket").dispatchEvent(new Event("input"));
    input("value").focus();
  };
  const [value, where] = [show(state.value), `bucket ${BUZZER_BUCKET}`];
  const button = el("button", { type: "button", class: "link", title: "Use this key in the form", onclick }, key);
  return input("buzzer-key").replaceChildren(
    el(
      "tr",
      {},
      el("th", { scope: "row" }, button, el("span", { class: "lease-too" }, where)),
      el("td", { class: "shown", title: value }, value),
      el("td", { class: "number" }, version({ revision: undefined, ...state })),
      el("td", { class: "lease" }, where),
      el("td"),
    ),
  );
}
