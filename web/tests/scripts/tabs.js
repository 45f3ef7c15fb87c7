// Four nodes in one page, each as if in a tab of its own.

import { equal, fails, join } from "./help.js";

const name = `tabs ${Math.random()}`;
const first = await join(name);
// It holds all seats, until others come.
const isComplete = async (cluster) => {
  for await (const { seats } of cluster.statuses()) if (seats.every(({ state }) => ["self", "connected"].includes(state))) break;
};
await isComplete(first);
const chosen = first.put("leader", { at: new Date(0), big: 5n });
const second = await join(name);
equal([first.seat, second.seat, (await chosen).won], [1, 2, true]);
const third = await join(name, { transport: "tabs", clusterSize: 3 });
const fourth = await join(name);
equal([third.seat, fourth.seat], [3, undefined]);
for (const cluster of [second, third, fourth]) {
  equal(await cluster.get("leader"), { value: { at: new Date(0), big: 5n }, generation: 0 });
}

// An observer takes part in everything.
await fourth.put("there", 4, { session: fourth.session });
equal(await first.owner("there"), (await fourth.session).id);

// Members send one another messages, also those without a seat.
const [greeting] = await Promise.all([fourth.messages().next(), second.send((await fourth.session).id, "hello")]);
equal([greeting.value.from, greeting.value.data], [(await second.session).id, "hello"]);
const answers = second.messages().next().then(({ value }) => value.answer(value.data + 1));
equal(await fourth.call(second.session, 4).catch(({ code }) => code), "InvalidArgument");
equal(await fourth.call(await second.session, 4), 5);
await answers;

// A request goes to the leader, and to the next one where the first did not take it.
const asked = fourth.election("chief").call({ add: [2, 3] });
const idle = await first.election("chief").campaign("first");
await idle.release();
const office = await second.election("chief").campaign("second");
for await (const request of office.messages()) {
  await request.answer(request.data.add[0] + request.data.add[1]);
  break;
}
equal(await asked, { value: 5, generation: office.fencingToken });
await office.release();

// A lock passes on, with a higher token, when its holder leaves; and its seat does.
let holds;
const held = new Promise((resolve) => (holds = resolve));
const losing = fails(third.lock("l", (held) => {
  holds(held);
  return new Promise((resolve) => held.signal.addEventListener("abort", resolve));
}));
const { fencingToken } = await held;
const passed = fourth.lock("l", (held) => held.fencingToken);
await third.leave();
equal([(await losing).code, (await passed) > fencingToken], ["LeaseEnded", true]);
for await (const { seats } of fourth.statuses()) {
  if (fourth.seat === 3 && seats.filter(({ state }) => state === "connected").length === 2) break;
}
const { seat, state, store } = (await fourth.status()).seats[2];
equal([seat, state, /^[0-9a-f]+$/.test(store)], [3, "self", true]);
equal(await first.owner("there"), (await fourth.session).id);

// Keys that are bound to a tab that leaves become vacant.
const left = fourth.leave();
for await (const { vacant } of first.watch("there")) if (vacant) break;
await left;

// All leave, and the keys are there for tabs that join later.
await Promise.all([first.leave(), second.leave()]);
const [again, another] = await Promise.all([join(name), join(name)]);
equal((await again.get("leader")).value.big, 5n);
equal(await again.get("there"), undefined);

// The size says how a cluster begins. A store knows the cluster that it belongs to, and a tab goes on without a seat that there is not.
const back = await join(name, { clusterSize: 5, seat: 3 });
equal([back.seat, (await back.status()).clusterSize], [3, 3]);
await back.leave();
const outsider = await join(name, { clusterSize: 5, seat: 5 });
for await (const { quorum } of outsider.statuses()) if (quorum && outsider.seat === undefined) break;
equal((await outsider.get("leader")).value.big, 5n);
await outsider.leave();

// Joining that is aborted, or has wrong options.
equal(await fails(join(name, { signal: AbortSignal.abort("no") })), "no");
for (const [options, code] of [
  [{ seat: 4 }, "InvalidArgument"],
  [{ clusterSize: 0 }, "InvalidArgument"],
  [{ transport: "smoke" }, "InvalidArgument"],
  [{ transport: "ws" }, "InvalidArgument"],
  [{ ws: "http://example.org" }, "InvalidArgument"],
  [{ secret: "" }, "InvalidArgument"],
  [{ sessionGrace: 100, suspendAfter: 200 }, "InvalidArgument"],
]) {
  equal([options, (await fails(join(name, options))).code], [options, code]);
}
await Promise.all([again, another].map((cluster) => cluster.leave()));

// A seat whose store is damaged is left out: the others make the quorum.
const spoilt = `spoilt ${Math.random()}`;
const whole = [await join(spoilt), await join(spoilt), await join(spoilt)];
await whole[0].put("kept", 1);
for (const cluster of whole) await cluster.get("kept");
// A seat that nobody knows as filled yet is no part of a quorum: then two of three stores would be left, and one is damaged.
for (const cluster of whole) await isComplete(cluster);
await Promise.all(whole.map((cluster) => cluster.leave()));
const database = await new Promise((resolve, reject) => {
  const request = indexedDB.open(`paxoskv/${spoilt}/1`);
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});
await new Promise((resolve) => {
  const transaction = database.transaction("meta", "readwrite");
  transaction.objectStore("meta").delete("opening");
  transaction.oncomplete = resolve;
});
database.close();
const rest = [await join(spoilt), await join(spoilt), await join(spoilt)];
const seats = rest.map(({ seat }) => seat);
equal(seats.toSorted(), [2, 3, undefined]);
equal(seats[2], undefined);
equal((await rest[2].get("kept")).value, 1);
equal((await fails(join(spoilt, { seat: 1 }))).code, "Storage");
// A tab that waits for a seat does not wait for that one.
await rest[0].leave();
for await (const { quorum } of rest[2].statuses()) if (quorum && rest[2].seat === seats[0]) break;
await Promise.all(rest.map((cluster) => cluster.leave()));
