// Links and seats. The nodes are in one page, and find each other as if each had a tab of its own.

import { randomHex } from "../../js/browser/channel.js";
import { LinkPort } from "../../js/member/link_port.js";
import { Links } from "../../js/browser/links.js";
import { tryLowest, waitForAny } from "../../js/browser/seat_locks.js";
import { equal, fails, fresh } from "./help.js";

async function open(cluster, isSeated = true) {
  const port = new LinkPort();
  await Links.open({ cluster, seat: isSeated ? 1 : undefined, signal: port.signal, connect: port.connect }, randomHex(8));
  return port;
}

async function event(links) {
  for (;;) {
    const next = links.nextEvent();
    if (next) return next;
    await new Promise((resolve) => (links.onevent = resolve));
  }
}

/** Waits for a link, and resolves to its end here. */
async function up(links) {
  const { link, dialed, attested } = await event(links);
  equal([typeof dialed, attested], ["boolean", true]);
  return { links, link, dialed, send: (frame) => links.send(link, frame) };
}

const pair = (cluster) => Promise.all([open(cluster).then(up), open(cluster).then(up)]);

const frame = (byte, length) => new Uint8Array(length).fill(byte);

async function receives(end, byte, length) {
  const { link, bytes } = await event(end.links);
  equal([link, bytes.length, bytes.every((other) => other === byte)], [end.link, length, true]);
}

export async function framesOfAllSizesComeThroughBothWaysInOrder() {
  const ends = await pair(fresh("frames"));
  // The last is longer than all that may be on its way before something is dropped.
  const lengths = [0, 1, 1000, 64 << 10, 1 << 20, 4 << 20, 5, 17 << 20];
  for (const end of ends) lengths.forEach((length, at) => end.send(frame(at, length)));
  for (const end of ends) for (const [at, length] of lengths.entries()) await receives(end, at, length);
}

export async function theFirstFrameIsNotLostAndOneSideHasDialed() {
  for (let round = 0; round < 20; round++) {
    const cluster = fresh("first");
    const greet = async () => {
      const end = await up(await open(cluster));
      end.send(frame(7, 1));
      await receives(end, 7, 1);
      return end;
    };
    const ends = await Promise.all([greet(), greet()]);
    equal(ends[0].dialed, !ends[1].dialed);
    ends.forEach(({ links }) => links.leave());
  }
}

export async function observersAreLinkedToSeatsOnlyAndKnowWhenOneHasLeft() {
  const cluster = fresh("observers");
  const observers = [await open(cluster, false), await open(cluster, false)];
  const seat = await open(cluster);
  await up(seat);
  await up(seat);
  const ends = await Promise.all(observers.map(up));
  // A link between the observers would have come up first.
  seat.leave();
  for (const { links, link } of ends) equal(await event(links), { link, gone: true });
}

export async function clustersOfOtherNamesAreNotMet() {
  const links = await open(fresh("one"));
  await pair(fresh("other"));
  equal(links.nextEvent(), undefined);
}

export async function aLinkThatWasClosedComesUpAgain() {
  let ends = await pair(fresh("again"));
  for (const closer of [0, 1]) {
    ends[closer].links.close(ends[closer].link, true, "just so");
    for (const { links, link } of ends) equal(await event(links), { link, gone: false });
    ends = await Promise.all(ends.map(({ links }) => up(links)));
  }
  ends[0].send(frame(7, 1));
  await receives(ends[1], 7, 1);
}

export async function whatASlowTabDoesNotTakeIsDroppedAndThenItGoesOn() {
  const [fast, slow] = await pair(fresh("slow"));
  for (let byte = 0; byte < 40; byte++) fast.send(frame(byte, 1 << 20));
  for (let byte = 0; byte < 16; byte++) await receives(slow, byte, 1 << 20);
  // The report that these were taken in comes before this frame, on the same link.
  slow.send(frame(1, 1));
  await receives(fast, 1, 1);
  fast.send(frame(99, 1 << 20));
  await receives(slow, 99, 1 << 20);
}

export async function theLowestFreeSeatIsTakenAndAFreedOneGoesToATabThatWaits() {
  const [cluster, seats] = [fresh("seats"), [1, 2, 3]];
  const held = [await tryLowest(cluster, seats), await tryLowest(cluster, seats), await tryLowest(cluster, seats)];
  equal([held.map(({ seat }) => seat), await tryLowest(cluster, seats)], [seats, undefined]);
  const impatient = new AbortController();
  const [givenUp, waiting] = [waitForAny(cluster, seats, impatient.signal), waitForAny(cluster, seats)];
  impatient.abort("enough");
  equal(await fails(givenUp), "enough");
  held[1].release();
  equal((await waiting).seat, 2);
  // The other seats that it waited for are not its own.
  held[0].release();
  equal((await waitForAny(cluster, seats)).seat, 1);
}
