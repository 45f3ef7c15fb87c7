// A TCP proxy that adds latency, for kernels without netem: node delay.mjs HOST PORT TARGET_PORT MILLISECONDS

import { connect, createServer } from "node:net";

const [host, ...numbers] = process.argv.slice(2);
const [port, target, delay] = numbers.map(Number);

/**
 * Timers of equal length fire in order, so the bytes stay in order too.
 * @param {import("node:net").Socket} from
 * @param {import("node:net").Socket} to
 */
function copy(from, to) {
  from.setNoDelay(true);
  from.on("data", (bytes) => setTimeout(() => to.write(bytes), delay));
  from.on("error", () => from.destroy());
  from.on("close", () => setTimeout(() => to.destroySoon(), delay));
}

createServer((client) => {
  const server = connect(target, host);
  copy(client, server);
  copy(server, client);
}).listen(port, host, () => console.log("listening"));
