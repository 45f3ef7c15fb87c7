// The wait for the lock of `seat: "free"`, with a scripted observer for orders of events that a cluster rarely shows.

import assert from "node:assert/strict";
import { test } from "node:test";

import { closed, PaxosError } from "../../js/common/errors.js";
import { unlessAborted } from "../../js/common/waiting.js";
import { joinFreeSeat } from "../../js/tabs/free_seat.js";

const NEVER = new Promise(() => {});
const STATUS = { cluster: "demo", clusterSize: 1, quorum: true, seats: [{ seat: 1, state: "connected", store: "a" }] };

/** Joins a cluster of one seat that is to have three. `status` answers every request after the first. */
function joinScripted({ lock, status = async () => STATUS, signal }) {
  let requests = 0;
  const observer = { lock, status: async (options) => (requests++ ? status(options) : STATUS), leave() {} };
  const seated = (seat) => ({
    seat,
    closed: NEVER,
    statuses: () => [{ quorum: true, seats: [{ seat, state: "self", store: "b" }] }],
    leave() {},
  });
  return joinFreeSeat(async ({ seat }) => (Array.isArray(seat) ? observer : seated(seat)), { sizeByTicket: 3 }, signal);
}

test("a paused device keeps waiting for the lock", async (t) => {
  let [now, polls, wasLocked, grant] = [0, 0, false];
  t.mock.method(performance, "now", () => (now += 60_000));
  const granted = new Promise((resolve) => (grant = resolve));
  await joinScripted({
    status({ signal }) {
      signal?.throwIfAborted();
      if (++polls === 3) grant();
      return STATUS;
    },
    async lock(_name, { signal }, task) {
      await unlessAborted(granted, signal);
      wasLocked = true;
      return task();
    },
  });
  assert.ok(wasLocked);
});

test("a device stops waiting for the lock if no seat answers", async () => {
  const joined = await joinScripted({
    status: ({ timeout }) => (timeout ? Promise.reject(new PaxosError("Timeout", "timed out")) : NEVER),
    lock: (_name, { signal }) => unlessAborted(NEVER, signal),
  });
  assert.equal(joined.seat, 2);
});

test("a device takes no seat after its observer has closed", async () => {
  const fail = () => Promise.reject(closed());
  await assert.rejects(joinScripted({ status: fail, lock: fail }), { code: "Closed" });
});

test("a device keeps its seat if the release outlasts its timeout", async () => {
  const timeout = new AbortController();
  const joined = await joinScripted({
    signal: timeout.signal,
    status({ signal }) {
      signal.throwIfAborted();
      return STATUS;
    },
    async lock(_name, _options, task) {
      await task();
      timeout.abort();
      await NEVER;
    },
  });
  assert.equal(joined.seat, 2);
});
