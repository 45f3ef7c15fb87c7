// The order of the tabs' lock queue, for all short queues.

import assert from "node:assert/strict";
import { test } from "node:test";

import { blockers, split, storedMode } from "../../js/tabs/queue_order.js";

const KINDS = [1, 2, 3, Infinity].flatMap((most) => {
  const request = { mode: most === 1 ? "exclusive" : "shared", limit: most > 1 && most < Infinity ? most : undefined };
  return [new AbortController().signal, AbortSignal.abort()].map((over) => ({ ...storedMode(request), most, over }));
});

const queuesOf = (length) =>
  length === 0 ? [[]] : queuesOf(length - 1).flatMap((rows) => KINDS.map((kind) => [...rows, { ...kind }]));
const QUEUES = [1, 2, 3, 4, 5].flatMap(queuesOf).filter((rows) => !rows.at(-1).over.aborted);

const remaining = (rows) => rows.filter(({ over }) => !over.aborted);
const fit = (rows) => rows.every(({ most }) => rows.length <= most);

test("a request is granted exactly if it fits all limits up to its own", () => {
  for (const rows of QUEUES) {
    const [own, left] = [rows.at(-1), remaining(rows)];
    assert.equal(blockers(rows, rows.length - 1).length === 0, fit(left));
    assert.equal(split(left)[0].includes(own), fit(left));
  }
});

test("a request cannot be granted while all its blockers remain", () => {
  for (const rows of QUEUES) {
    const some = blockers(rows, rows.length - 1);
    assert.equal(remaining(some).length, some.length);
    assert.equal(fit([...some, rows.at(-1)]), some.length === 0);
  }
});
