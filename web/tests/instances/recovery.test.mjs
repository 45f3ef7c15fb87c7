// `recover`, and replacing a directory's store.

import assert from "node:assert/strict";
import { test } from "node:test";

import { join } from "../../pkg/node.js";
import { Directory } from "../../pkg/node/directory.js";
import { fs } from "../../pkg/node/disk/fs.js";
import { put, replay } from "./batches.mjs";
import { readyz, run, settings, until } from "./support.mjs";

const LIMIT = { timeout: 120_000 };

async function kill({ child, exited }) {
  child.kill("SIGKILL");
  await exited;
}

for (const store of [{}, { memory: true, data: undefined }]) {
  test(`the survivor of three recovers without a restart, with ${JSON.stringify(store)}`, LIMIT, async (t) => {
    const options = { ...(await settings()), ...store, sessionGrace: 3000 };
    const { mock } = t.mock.method(console, "warn", () => {});
    const [first, holder] = [run(t, options), run(t, options)];
    const cluster = await join("jobs", options);
    t.after(() => cluster.leave());
    await Promise.all([cluster.ready(), first.ask("ready"), holder.ask("ready")]);
    await assert.rejects(cluster.recover({ confirm: true }), { code: "InvalidArgument", message: /quorum/ });

    // With two seats left, every write reaches the survivor's store.
    await kill(first);
    await cluster.put("kept", 1);
    const [token, session] = [await holder.ask("lock"), await cluster.session];
    await kill(holder);
    await until(t, async () => /^503 .quorum:no. 1 of 3 seats: waiting for .*recover/.test(await readyz(cluster)));
    await assert.rejects(cluster.recover(), { code: "InvalidArgument", message: /recover\({ confirm: true }\)/ });
    assert.match(await readyz(cluster), /^503 /);

    const { summary, ...counts } = await cluster.recover({ confirm: true });
    assert.deepEqual(counts, { instances: 1, seats: 1, clusterSize: 3, copies: 1 });
    assert(mock.calls.some(({ arguments: [text] }) => text.includes(summary)));
    assert((await cluster.lock("job", (held) => held.fencingToken)) > token);
    assert.equal((await cluster.get("kept")).value, 1);
    await session.ended;
    await cluster.put("attached", 1, { session: cluster.session });
  });
}

/** Runs `work`, and fails its rename or removal with this number. Returns whether it got that far. */
async function interrupt(t, step, work) {
  const crash = new Error("crash");
  const mocks = ["rename", "rm"].map((name) => {
    const real = fs[name];
    return t.mock.method(fs, name, (...given) => (step-- === 0 ? Promise.reject(crash) : real(...given)));
  });
  try {
    return await work().then(() => false, (error) => error === crash || Promise.reject(error));
  } finally {
    mocks.forEach(({ mock }) => mock.restore());
  }
}

test("an interrupted replacement leaves the old store or the new one", LIMIT, async (t) => {
  // Joining loads the WebAssembly, which reads a directory's record.
  await (await join("jobs", await settings(1))).leave();
  const { data } = await settings(1);
  const open = async () => (await Directory.choose(data, "jobs")).directory;
  let directory = await open();
  t.after(() => directory.close());
  assert.deepEqual(await directory.readStore(), []);

  const outcomes = [];
  for (let [step, hasCrashed] = [0, true]; hasCrashed; step++) {
    await directory.replaceStore([put("old", 1, 1)]);
    hasCrashed = await interrupt(t, step, () => directory.replaceStore([put("new", 1, 1)]));
    await directory.close();
    directory = await open();
    outcomes.push([...replay(await directory.readStore()).keys()].join());
    assert.deepEqual((await fs.readdir(`${data}/node-1`)).filter((name) => name.startsWith("next")), []);
  }
  assert.match(outcomes.join(" "), /^old( old)+ new( new)+$/);
});
