// Requests that the package repeats by itself succeed although a round trip exceeds their first timeout.

import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/paxoskv.js";
import { fakeLinks } from "../hooks/fakes.mjs";
import { seatsOf, world } from "../rooms/world.mjs";

const PATIENT = { peerTimeout: 30_000 };

describe("on slow links", { concurrency: true, timeout: 240_000 }, () => {
  test("a watch learns that there is a quorum", async (t) => {
    const links = fakeLinks(({ send }) => ({ send: (frame) => void setTimeout(send, 2000, frame) }));
    const seat = await join("demo", { links, clusterSize: 1, seat: 1, memory: true, ...PATIENT });
    t.after(() => seat.leave());
    const observer = await join("demo", { links, signal: t.signal, ...PATIENT });
    t.after(() => observer.leave());
    await new Promise((resolve) => observer.watch("k", { onQuorum: (hasQuorum) => hasQuorum && resolve() }));
  });

  test("the devices of a room get seats", async (t) => {
    const { open } = world(t, PATIENT, (receive, message) => setTimeout(receive, 1100, message));
    const devices = [await open(), ...(await Promise.all([open(), open()]))];
    while (seatsOf(devices) !== "1,2,3") await sleep(100, undefined, { signal: t.signal });
  });
});
