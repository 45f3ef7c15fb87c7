// A member without a window: the same script as a dedicated, a shared and a service worker.

import { join } from "/pkg/paxoskv.js";

let joined;

/** Runs the body of an asynchronous function that has `cluster`, and sends what it returns to the port that came with it. */
async function perform({ data, ports: [port] }) {
  try {
    const cluster = await (joined ??= join("demo", { transport: "tabs" }));
    const AsyncFunction = (async () => {}).constructor;
    port.postMessage({ value: await new AsyncFunction("cluster", data)(cluster) });
  } catch (error) {
    port.postMessage({ error: `${error?.name}: ${error?.message} (${error?.code})` });
  }
}

addEventListener("message", perform);
addEventListener("connect", ({ ports: [port] }) => {
  port.onmessage = perform;
});
