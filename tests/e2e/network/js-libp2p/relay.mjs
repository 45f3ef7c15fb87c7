// A standard circuit relay of js-libp2p, which knows nothing of PaxosKV. It prints its address.
// Usage: node relay.mjs MULTIADDR [MILLISECONDS_PER_CIRCUIT]

import { noise } from "@chainsafe/libp2p-noise";
import { yamux } from "@chainsafe/libp2p-yamux";
import { circuitRelayServer } from "@libp2p/circuit-relay-v2";
import { identify } from "@libp2p/identify";
import { tcp } from "@libp2p/tcp";
import { createLibp2p } from "libp2p";

// Node 20 lacks this.
Promise.withResolvers ??= () => {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
};

const [listen, duration] = process.argv.slice(2);
const reservations = duration ? { defaultDurationLimit: Number(duration) } : {};
const relay = await createLibp2p({
  addresses: { listen: [listen] },
  transports: [tcp()],
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  services: { identify: identify(), relay: circuitRelayServer({ reservations }) },
});
console.log(relay.getMultiaddrs()[0].toString());
