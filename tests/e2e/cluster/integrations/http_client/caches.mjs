// Maps that prefix watches feed converge and never go backwards, under seeded faults.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { connect as dial, createServer } from "node:net";
import { createInterface } from "node:readline";
import { isDeepStrictEqual } from "node:util";

import { connect, given, listen, order, until, urls } from "./setup.mjs";

let seed = Number(process.env.PAXOSKV_TEST_SEED ?? 1);
const below = (limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;

/** A cache behind a balancer, which leads to `seat` and breaks one connection `breaksAfter` bytes into a reset. */
class Cache {
  map = new Map();
  /** Each key's latest value, plus a half once it has ended. Values only rise. */
  latest = new Map();
  resets = 0;
  connections = 0;
  #links = new Set();
  #seat = 1;
  #breaksAfter;

  async start(hasSocket, hasReset) {
    const url = await listen(createServer((near) => this.#forward(near, hasSocket)));
    const onReset = hasReset ? () => (this.resets++, this.map.clear()) : undefined;
    this.states = connect(url).watchPrefix("k", { onReset });
    this.#read();
    return this;
  }

  async #read() {
    for await (const { key, value, vacant } of this.states) {
      const before = this.latest.get(key) ?? 0;
      assert(vacant || value > before, `${key} goes from ${before} to ${value}`);
      this.latest.set(key, vacant ? Math.floor(before) + 0.5 : value);
      if (vacant) this.map.delete(key);
      else this.map.set(key, value);
    }
  }

  #forward(near, hasSocket) {
    this.#links.add(near.unref().on("error", () => {}));
    near.once("data", (head) => {
      if (!this.#seat || (!hasSocket && head.includes("/v1/watches"))) return near.destroy();
      const far = dial(new URL(urls[this.#seat - 1]).port, "127.0.0.1").unref();
      far.on("error", () => {}).on("close", () => near.destroy());
      near.on("close", () => far.destroy());
      far.on("data", (bytes) => {
        if (bytes.includes("quorum")) this.connections++;
        if (!this.#breaksAfter || !bytes.includes("reset")) return near.write(bytes);
        near.end(bytes.subarray(0, bytes.indexOf("reset") + this.#breaksAfter));
        this.#breaksAfter = 0;
      });
      far.write(head);
      near.pipe(far);
    });
  }

  moveTo(seat) {
    [this.#seat, this.#breaksAfter, this.connections] = [seat, 20 + below(300), 0];
    this.#links.forEach((link) => link.destroy());
  }
}

const writer = connect(urls[0]);
let [store, count] = [new Map(), 0];

async function write(keys = 8) {
  for (let n = 0; n < 10; n++) {
    const key = `k${below(keys)}`;
    if (below(3) === 0 && store.delete(key)) await writer.erase(key);
    else store.set(key, (await writer.set(key, ++count)).value);
  }
}

/** The whole state, as `watch --resume` prints it. */
async function resumeCommand() {
  const child = spawn(given.program, ["watch", "--prefix", "k", "--resume", "--at", new URL(urls[2]).host]);
  const lines = [];
  for await (const line of createInterface(child.stdout)) if (lines.push(JSON.parse(line)) && /listed/.test(line)) break;
  child.kill();
  assert.deepEqual([lines.shift(), lines.pop()], [{ event: "reset" }, { event: "listed", exact: true }]);
  return new Map(lines.map(({ key, value }) => [key, value]));
}

export async function caches() {
  const all = await Promise.all([0, 1, 2, 3].map((n) => new Cache().start(n % 2 === 0, n >= 2)));
  const converge = () => until(() => all.every(({ map }) => isDeepStrictEqual(map, store)));
  const move = (pick) => all.forEach((cache) => cache.moveTo(pick()));
  for (let round = 0; round < 4; round++) {
    await write();
    move(() => 1 + below(3));
    await converge();
    move(() => 0);
  }
  move(() => 1);
  await order("backup", 1);
  const backup = new Map(store);

  // Seat 3 is behind and has no quorum.
  await order("kill", 3);
  await write(100);
  await write();
  await converge();
  for (const seat of [1, 2]) await order("kill", seat);
  await order("start", 3);
  move(() => 3);
  const printed = resumeCommand();
  await until(() => all.every(({ connections }) => connections > 0));
  await order("start", 1);
  assert.deepEqual(await printed, store);
  await write();
  await converge();

  // The restored cluster has no trace of the later keys.
  move(() => 0);
  for (const seat of [1, 3]) await order("kill", seat);
  await order("restore", 1);
  store = backup;
  all.forEach(({ latest }) => latest.clear());
  move(() => 1);
  await converge();
  assert.equal(all.map(({ resets }) => resets).join(), "0,0,2,2");
  await Promise.all(all.map(({ states }) => states.return()));
  move(() => 0);
}
