// The scenarios of `guest.test.mjs`.

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { join } from "../../pkg/node.js";

const options = JSON.parse(process.env.OPTIONS);

async function lockAndLeave(cluster) {
  console.log(await cluster.lock("job", () => "locked"));
  await cluster.leave();
}

const SCENARIOS = {
  async blockedPool() {
    const pipe = fs.openSync(`${options.data}/pipe`, "r+");
    for (let n = 0; n < 4; n++) fs.read(pipe, Buffer.alloc(1), 0, 1, null, () => {});
    await lockAndLeave(await join("guest", options));
    fs.writeSync(pipe, "four");
  },

  async noDescriptors() {
    const cluster = await join("guest", options);
    await cluster.ready();
    const taken = [];
    const takeAll = () => {
      try {
        for (;;) taken.push(fs.openSync("/dev/null"));
      } catch {
        // None is left.
      }
    };
    const taking = setInterval(takeAll, 10);
    // The store looks at its directory every second.
    await sleep(2200);
    clearInterval(taking);
    taken.forEach((file) => fs.closeSync(file));
    await lockAndLeave(cluster);
  },

  async nested() {
    const joining = join("guest", { ...options, data: `${options.data}/var/app` });
    await joining.catch(({ code, message }) => console.log(`${code}: ${message}`));
  },

  async fullDisk() {
    const cluster = await join("guest", options);
    await cluster.ready();
    const filler = `${options.data}/filler`;
    const { warn } = console;
    console.warn = (text) => (warn(text), text.includes("is full") && fs.rmSync(filler, { force: true }));
    try {
      fs.writeFileSync(filler, new Uint8Array(16 << 20));
    } catch {
      // It has taken what was free.
    }
    await cluster.put("key", new Uint8Array(10_000));
    console.log("written");
    await cluster.leave();
  },
};

await SCENARIOS[process.argv[2]]();
