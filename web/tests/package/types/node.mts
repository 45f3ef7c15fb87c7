// A program for Node, which `entries.test.mjs` compiles.

import type * as http from "../../../pkg/http.js";
import type {} from "../../../pkg/libp2p/paxoskv.js";
import type * as lite from "../../../pkg/lite.js";
import * as node from "../../../pkg/node.js";
import type {} from "../../../pkg/react.js";
import type {} from "../../../pkg/testing.js";
import type * as webrtc from "../../../pkg/webrtc.js";
import * as ws from "../../../pkg/ws/paxoskv.js";

ws.initSync({ module: Buffer.alloc(0) });
const [tried, shared] = [{ ifAvailable: true }, { mode: "shared" as const }];

export async function useWs(cluster: ws.Cluster, declared: ws.LockOptions) {
  // @ts-expect-error the lock may be null
  await cluster.lock("l", tried, (held) => held.fencingToken);
  await cluster.lock("l", tried, (held) => held?.fencingToken);
  await cluster.lock("l", { ifAvailable: false }, (held) => held.fencingToken);
  await cluster.lock("l", shared, (held) => held.fencingToken);
  // @ts-expect-error these options may have `ifAvailable`
  await cluster.lock("l", declared, (held) => held.fencingToken);
  await cluster.lock("l", declared, (held) => held?.fencingToken);
  await cluster.update(["k", 1], () => 1, { expiresIn: 1000 });
}

export async function useRoom(room: webrtc.Room, options: webrtc.RoomOptions) {
  const given = typeof options.iceServers === "function" ? await options.iceServers() : options.iceServers;
  const iceServers = [...(given ?? []), { urls: "stun:stun.example.com" }];
  const renewing: webrtc.RoomOptions = { iceServers: async () => iceServers };
  await room.recover(renewing);
  // @ts-expect-error an address alone is not a list of servers
  options.iceServers = "stun:stun.example.com";
  const waiting = { ifAvailable: false } as const;
  await room.lock("l", waiting, (held) => held.fencingToken);
}

export async function useLite(cluster: lite.Cluster, declared: lite.LockOptions) {
  // @ts-expect-error the lock may be null
  await cluster.lock("l", tried, (held) => held.fencingToken);
  await cluster.lock("l", tried, (held) => held?.fencingToken);
  await cluster.lock("l", { ifAvailable: false }, (held) => held.fencingToken);
  await cluster.lock("l", shared, (held) => held.fencingToken);
  // @ts-expect-error these options may have `ifAvailable`
  await cluster.lock("l", declared, (held) => held.fencingToken);
  await cluster.lock("l", declared, (held) => held?.fencingToken);
  await cluster.update(["k", 1], () => 1, { expiresIn: 1000 });
}

export async function useHttp(cluster: http.Client, declared: http.LockOptions) {
  // @ts-expect-error the lock may be null
  await cluster.lock("l", tried, (held) => held.fencingToken);
  await cluster.lock("l", tried, (held) => held?.fencingToken);
  await cluster.lock("l", { ifAvailable: false }, (held) => held.fencingToken);
  await cluster.lock("l", shared, (held) => held.fencingToken);
  // @ts-expect-error these options may have `ifAvailable`
  await cluster.lock("l", declared, (held) => held.fencingToken);
  await cluster.lock("l", declared, (held) => held?.fencingToken);
  await cluster.update(["k", 1], () => 1, { expiresIn: 1000 });
  await cluster.put("k", 1, { expiresIn: "10s", until: new Date() });
}

export async function drain(...members: [ws.Cluster, lite.Cluster, http.Client, webrtc.Room, node.Instance]) {
  for (const member of members) await member.leave({ drain: 1000 });
  const listeners: ((event: Event) => unknown)[] = members.map(({ leave }) => leave);
  // @ts-expect-error a drain needs a time
  await members[0].leave({ drain: true });
  return listeners;
}

export async function limit(entries: [typeof lite, typeof http, typeof webrtc]) {
  await ws.join("demo", { defaultTimeout: 1000 });
  await node.join("jobs", { peers: "app:7401", defaultTimeout: 1000, leaveOnSignal: 5000 });
  await entries[0].join("demo", { defaultTimeout: 1000 });
  await entries[2].createRoom({ relay: "wss://example.org", defaultTimeout: 1000 });
  return entries[1].connect("/", { defaultTimeout: 1000 });
}

export async function recoverInstance() {
  const cluster = await node.join("jobs", { peers: "app1:7401, app2:7401", elastic: true, noBootstrap: true });
  // @ts-expect-error only instances are elastic
  await ws.join("jobs", { elastic: true });
  const { instances, seats, clusterSize, copies, summary } = await cluster.recover({ confirm: true, timeout: 1000 });
  return [instances + seats + clusterSize + copies, summary.trim()];
}

export async function useInstance() {
  // @ts-expect-error an instance needs its peers
  await node.join("jobs", { secret: process.env.SECRET });
  const cluster = await node.join("jobs", { peers: ["app1:7401"] as const, secret: process.env.SECRET });
  await cluster.ready({ timeout: 1000 });
  await cluster.lock("l", (held) => [held.fencingToken, cluster.address]);
}
