// Forms a cluster of three instances of `paxoskv/node`. Each has its own process, and all get the same options.

import { fork } from "node:child_process";
import { once } from "node:events";

import { Remote } from "./remote.mjs";

function start(setup) {
  // This process's standard output carries its requests to the Rust test.
  const stdio = ["ignore", process.stderr, process.stderr, "ipc"];
  const child = fork(new URL("instance.mjs", import.meta.url), [JSON.stringify(setup)], { stdio });
  const remote = new Remote((line) => child.send(line));
  child.on("message", (line) => remote.receive(line));
  child.on("exit", (status, signal) => {
    if (!child.killed) throw new Error(`an instance exited with ${signal ?? status}`);
  });
  return { child, perform: remote.perform };
}

export async function startInstances(setup) {
  const running = new Map();
  // Otherwise an instance could still be writing to its directory when the Rust test deletes that.
  process.on("exit", () => running.forEach(({ child }) => child.kill("SIGKILL")));

  const startAll = async (names) => {
    for (const name of names) running.set(name, start(setup));
    for (const name of names) {
      const { code, message } = await running.get(name).perform({ method: "ready" });
      if (code) throw new Error(`${name} is not ready: ${message}`);
    }
  };
  const kill = (name) => {
    const { child } = running.get(name);
    child.kill("SIGKILL");
    return once(child, "exit");
  };
  const quorum = {
    loseQuorum: () => Promise.all(["bob", "carol"].map(kill)),
    restoreQuorum: () => startAll(["bob", "carol"]),
  };

  await startAll(["alice", "bob", "carol"]);
  const perform = (call) => running.get(call.client).perform(call);
  return { alice: perform, bob: perform, cluster: ({ method }) => quorum[method]().then(() => ({})) };
}
