// Reads the tables of features and differences from the manual, which holds their only copy.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

export const SURFACES = ["Rust", "CLI", "HTTP", "paxoskv", "/ws", "/lite", "/http", "/workerd", "/webrtc", "/node"];

const COLUMNS = ["Rust", "CLI", "HTTP", "Full builds", "/lite", "/http"];
const column = (surface) => (SURFACES.includes(surface) && !COLUMNS.includes(surface) ? "Full builds" : surface);

const PAGE = readFileSync(new URL("../../docs/reference/surfaces.md", import.meta.url), "utf8");

function table(...header) {
  const cells = (line) => line.split("|").slice(1, -1).map((cell) => cell.replaceAll("`", "").trim());
  const tables = PAGE.split("\n\n").map((block) => block.trim().split("\n").map(cells));
  const found = tables.filter(([first]) => String(first) === String(header));
  assert.equal(found.length, 1, `surfaces.md must have one table with the columns ${header}`);
  return found[0].slice(2);
}

/** A surface's support for each call: a `method`, an `.option` of any method, or a `method.option`. */
export function features(surface) {
  const entries = table("Feature", "Calls", ...COLUMNS).flatMap(([feature, calls, ...cells]) => {
    const support = cells[COLUMNS.indexOf(column(surface))];
    assert(["yes", "no", "n/a"].includes(support), `surfaces.md: ${feature}: ${support}`);
    return calls.split(", ").map((call) => [call, support]);
  });
  return new Map(entries);
}

/** Whether each difference applies to a surface. */
export function differences(surface) {
  const rows = table("Difference", "Surfaces", "Behaviour", "Elsewhere");
  const applies = (listed) => listed === surface || listed === column(surface);
  return new Map(rows.map(([name, surfaces]) => [name, surfaces.split(", ").some(applies)]));
}
