// Three seats, linked by MessagePorts: one on the main thread and two in workers.

import { Worker, isMainThread, workerData } from "node:worker_threads";
import { join } from "paxoskv";

import { overPorts } from "./links.mjs";

/** @param {{ seat: number, ports: MessagePort[] }} member Its ports are ordered by seat. It dials the lower seats. */
function start({ seat, ports }) {
  const links = overPorts(ports.map((port, index) => ({ port, dials: index + 1 < seat })));
  return join("threads", { seat, links, memory: true });
}

if (isMainThread) {
  /** @type {(seat: number, ...ports: any[]) => Worker} */
  const spawn = (seat, ...ports) =>
    new Worker(new URL(import.meta.url), { workerData: { seat, ports }, transferList: ports });
  const [a, b, c] = [new MessageChannel(), new MessageChannel(), new MessageChannel()];
  const cluster = await start({ seat: 1, ports: [a.port1, b.port1] });
  const second = spawn(2, a.port2, c.port1);
  console.log((await cluster.get("greeting/2", { wait: true }))?.value);
  const third = spawn(3, b.port2, c.port2);
  console.log((await cluster.get("greeting/3", { wait: true }))?.value);

  await third.terminate();
  console.log((await cluster.put("after", "two of three seats still agree")).value);
  await Promise.all([cluster.leave(), second.terminate()]);
} else {
  const cluster = await start(workerData);
  await cluster.put(`greeting/${workerData.seat}`, `hello from seat ${workerData.seat}`);
}
