// `broadcast` to tabs that are frozen, busy or gone.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { ENTRIES, freeze, launch, open, serve, until } from "./setup.mjs";

const browser = await launch();
after(() => browser.close());

/** The capacity of a mailbox. */
const MAILBOX = 1_000;

const range = (length) => Array.from({ length }, (_, index) => index);

/** A sender, and a registered recipient whose `take(count)` reads that many messages. */
async function pair(t, entry) {
  const origin = await serve(t);
  const pages = [await open(t, browser, origin, entry), await open(t, browser, origin, entry)];
  for (const page of pages) {
    await page.evaluate(async () => {
      const cluster = await globalThis.paxoskv.join("app");
      const messages = cluster.messages();
      const next = async () => (await messages.next()).value;
      const take = (length) => Promise.all(Array.from({ length }, next));
      Object.assign(globalThis, { cluster, take, warnings: [] });
      console.warn = (text) => globalThis.warnings.push(text);
      await cluster.presence.set("here");
    });
  }
  return pages;
}

const broadcast = (page, values) =>
  page.evaluate((all) => Promise.all(all.map((one) => globalThis.cluster.broadcast(one, { timeout: 60_000 }))), values);
const take = async (page, count) => (await page.evaluate((n) => globalThis.take(n), count)).map(({ data }) => data);
const listed = (page) => page.evaluate(async () => (await globalThis.cluster.presence.list()).length);
const sessionOf = (page) => page.evaluate(async () => (await globalThis.cluster.session).id);

for (const entry of Object.keys(ENTRIES)) {
  test(`${entry}: a frozen tab gets broadcasts once and in order, up to a full mailbox`, async (t) => {
    const [sender, recipient] = await pair(t, entry);
    const session = await sessionOf(recipient);
    await freeze(recipient);
    await until(async () => (await listed(sender)) === 1);
    assert.deepEqual(new Set(await broadcast(sender, range(MAILBOX + 1))), new Set([0]));
    // A long freeze ends the session, and with it the node's mailbox.
    if (entry !== "lite") await sender.evaluate((id) => globalThis.cluster.endSession(id), session);
    await freeze(recipient, false);
    if (entry !== "lite") await until(async () => (await sessionOf(recipient)) !== session);
    await until(() => recipient.evaluate(() => globalThis.warnings.some((text) => text.includes("missed broadcasts"))));
    await until(async () => (await listed(sender)) === 2);
    assert.deepEqual(await broadcast(sender, ["no room"]), [0]);
    assert.deepEqual(await take(recipient, MAILBOX), range(MAILBOX));
    assert.deepEqual([await broadcast(sender, ["last"]), await take(recipient, 1)], [[1], ["last"]]);
  });

  test(`${entry}: broadcasts stay in order with sends`, async (t) => {
    const [sender, recipient] = await pair(t, entry);
    await sender.evaluate(async (to) => {
      const { cluster } = globalThis;
      for (let n = 0; n < 6; n++) await (n % 2 ? cluster.broadcast(n) : cluster.send(to, n));
    }, await sessionOf(recipient));
    const from = await sessionOf(sender);
    const received = await recipient.evaluate(() => globalThis.take(6));
    assert.deepEqual(received.map((message) => [message.from, message.data]), range(6).map((n) => [from, n]));
  });

  test(`${entry}: a sender waits for a silent recipient until its timeout, or until that leaves`, async (t) => {
    const [sender] = await pair(t, entry);
    const counts = await sender.evaluate(async () => {
      const { held } = await navigator.locks.query();
      const names = held.map(({ name }) => name).filter((name) => name.startsWith("paxoskv-presence/"));
      const lock = names[0].split("[")[0] + JSON.stringify(["silent", 1, "nowhere", [], true]);
      const leave = await new Promise((granted) => navigator.locks.request(lock, () => new Promise(granted)));
      const patient = globalThis.cluster.broadcast("patient", { timeout: Infinity });
      const hasty = await globalThis.cluster.broadcast("hasty", { timeout: 300 });
      const early = await Promise.race([patient, "waits"]);
      leave();
      return [hasty <= 1, early, await patient];
    });
    assert.deepEqual(counts, [true, "waits", 1]);
  });
}
