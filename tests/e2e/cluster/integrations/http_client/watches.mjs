// Watches over the WebSocket and as server-sent events.

import assert from "node:assert/strict";
import { on, once } from "node:events";

import { connect, issue, next, order, relay, until, urls, warnings } from "./setup.mjs";

const SOCKET = /\/v1\/watches /;
const writer = connect(urls[0]);

async function sharing() {
  const path = Object.assign(await relay(), { refuses: SOCKET });
  const client = connect(path.url);
  const all = Array.from({ length: 8 }, (_, key) => client.watch(key));
  await Promise.all(all.map(next));
  assert.equal(path.links.size, 8);
  path.refuses = undefined;
  await until(() => path.links.size === 1);
  assert.match([...path.links][0].line, SOCKET);
  await assert.rejects(client.watch("k", { bucket: "$" }).next(), { code: "InvalidArgument" });
  await assert.rejects(client.watch("k".repeat(20_000)).next(), { name: "PaxosError" });
  for (const [key, watch] of all.entries()) {
    await writer.put(key, key);
    assert.equal((await next(watch)).value, key);
    assert.equal((await Promise.all([watch.next(), watch.return()]))[0].done, true);
  }
  await until(() => ![...path.links].some(({ line }) => SOCKET.test(line)));
}

async function outages(refuses, bucket) {
  const [path, quorums] = [Object.assign(await relay(), { refuses }), []];
  await writer.set("unchanged", 0, { bucket });
  const states = connect(path.url).watchPrefix("", { bucket, onQuorum: (has) => quorums.push(has) });
  assert.equal((await next(states)).key, "unchanged");
  await writer.set("k", "\u2028", { bucket });
  assert.equal((await next(states)).value, "\u2028");

  path.refuses = /./;
  path.links.forEach((link) => link.cut());
  await writer.erase("k", { bucket });
  const erased = next(states);
  await until(() => quorums.length > 0);
  path.refuses = refuses;
  assert.deepEqual([await erased, quorums], [{ key: "k", generation: 1, vacant: true }, [false, true]]);

  path.links.forEach((link) => link.mute());
  await writer.set("k", 2, { bucket });
  assert.equal((await next(states)).value, 2);
  await states.return();
  // Node keeps a WebSocket open until its closing handshake is answered.
  path.links.forEach((link) => link.cut());
}

async function slowReader() {
  const [states, marker] = [writer.watchPrefix("fast"), writer.watchPrefix("fast")];
  await Promise.all([writer.set("fast", 0), next(states), next(marker)]);
  for (let round = 1; round <= 10; round++) {
    await Promise.all(Array.from({ length: 30 }, (_, key) => [writer.set(`fast${key}`, round), marker.next()]).flat());
  }
  let count = 0;
  for (let latest = 0; latest < 30; count++) latest += (await next(states)).value === 10;
  assert(count < 150, `${count} of 300 states were buffered`);
  await Promise.all([states.return(), marker.return()]);
}

export async function watches() {
  await Promise.all([sharing(), slowReader()]);
  // Shortens the client's limit on silence.
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (action, delay, ...rest) => setTimeout(action, delay === 25_000 ? 3000 : delay, ...rest);
  await Promise.all([outages(undefined, "socket"), outages(SOCKET, "events")]);
}

export async function quorum() {
  const events = Object.assign(await relay(), { refuses: SOCKET });
  const start = (url) => {
    const quorums = [];
    const states = connect(url).watch("k", { from: 1, onQuorum: (has) => quorums.push(has) });
    return { quorums, states, first: next(states) };
  };
  await writer.put("k", 1, { erasable: true });
  const all = [urls[0], events.url].map(start);
  const unheeded = writer.watch("k");
  await unheeded.next();
  const raw = await fetch(`${urls[0]}/v1/watch/k?from=1`);
  for (const seat of [2, 3]) await order("kill", seat);
  await until(() => /no quorum/.test(warnings.join()));
  all.push(...[urls[0], events.url].map(start));
  await until(() => all.every(({ quorums }) => quorums.at(-1) === false));
  await order("start", 2);
  await until(() => all.every(({ quorums }) => quorums.at(-1) === true));
  await writer.erase("k");
  for (const { first, states } of all) {
    assert.deepEqual(await first, { generation: 1, vacant: true });
    await states.return();
  }
  await unheeded.return();

  let text = "";
  for await (const part of raw.body.pipeThrough(new TextDecoderStream())) if (/vacant.*\n/.test((text += part))) break;
  assert.match(text, /event: quorum\ndata: {"quorum":false}[^]*event: quorum\ndata: {"quorum":true}/);
  assert.deepEqual(text.match(/^data: {"generation.*/gm), ['data: {"generation":1,"vacant":true}']);
}

export async function socketInput() {
  const open = (...pass) => new WebSocket(`${urls[0].replace("http", "ws")}/v1/watches`, ["paxoskv.watch", ...pass]);
  await Promise.all([once(open(), "error"), once(open("pass1.a.b"), "error")]);
  await assert.rejects(writer.watch("k").next(), { code: "Refused", status: 401 });

  const socket = open(issue("--read-only", "--prefix", "a/", "--for", "1h"));
  const messages = on(socket, "message");
  const receive = async () => {
    const message = JSON.parse((await next(messages))[0].data);
    return message.event === "heartbeat" ? receive() : message;
  };
  assert.deepEqual([(await receive()).event, socket.protocol], ["ready", "paxoskv.watch"]);
  const refused = [{ key: "b" }, { key: "7" }, { prefix: "" }, { prefix: "a" }, { key: "a/k", bucket: "other" }];
  const malformed = [{}, { key: "a/", prefix: "a/" }, { key: "a/", typo: 1 }, { key: "a/", last: "?" }, { watch: -1 }];
  for (const command of [...refused, ...malformed]) {
    socket.send(JSON.stringify({ watch: 1, ...command }));
    assert.equal((await receive()).data.status, refused.includes(command) ? 403 : 400, JSON.stringify(command));
  }
  // More than the node's limit on prefix watches, unless cancelling frees them.
  for (let watch = 0; watch < 300; watch++) {
    socket.send(JSON.stringify({ watch, prefix: "a/" }));
    assert.deepEqual(await receive(), { watch, event: "quorum", data: { quorum: true } });
    socket.send(JSON.stringify({ watch, cancel: true }));
  }
  socket.send(" ".repeat(70_000));
  await new Promise((resolve) => (socket.onclose = resolve));

  const expiring = connect(urls[0], { pass: issue("--for", "3s") });
  await assert.rejects(expiring.watchPrefix().next(), { code: "Refused", message: /expired/ });
}
