// The page without React. Without `rejoin`, it joins again by itself after Back and after a logout.

import { join } from "paxoskv";

import { aborted, fail, hold, rejoin, serve, setCluster, state } from "./app.js";

const isExpected = (error) => !rejoin && (error.code === "Closed" || error.dataCleared);

async function show(name, items, pick) {
  try {
    for await (const item of items) state[name] = pick(item);
  } catch (error) {
    if (!isExpected(error)) fail(name, error);
  }
}

async function campaign(election) {
  for (;;) {
    const held = await election.campaign(state.id);
    const resigned = Promise.withResolvers();
    const end = hold("player", held, resigned.resolve);
    await Promise.race([aborted(held.signal), resigned.promise]);
    end();
    await held.release().catch(() => {});
  }
}

/** Pending from when the page is left until it is restored. */
let shown;
const hide = () => (shown = new Promise((resolve) => addEventListener("pageshow", resolve, { once: true })));
addEventListener("pagehide", hide, { capture: true });

async function run() {
  for (;;) {
    const cluster = await join("app", { rejoin });
    const election = cluster.election("player");
    show("marker", cluster.watch("marker"), ({ value }) => value);
    show("leader", election.observe(), ({ value }) => value);
    show("members", cluster.presence.watch(), (members) => members.map(({ value }) => value));
    show("message", cluster.messages(), ({ data }) => data);
    cluster.presence.set(state.id).catch((error) => isExpected(error) || fail("presence", error));
    campaign(election).catch((error) => isExpected(error) || fail("campaign", error));
    serve(cluster);
    setCluster(cluster);
    const reason = await cluster.closed;
    setCluster(undefined);
    if (!isExpected(reason)) return fail("closed", reason);
    await shown;
  }
}

run().catch((error) => fail("join", error));
