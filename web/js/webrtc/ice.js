// The options `iceServers` and `iceTransportPolicy`.

import { clock } from "../common/clock.js";
import { ignore, messageOf } from "../common/errors.js";
import { unlessAborted } from "../common/waiting.js";

/** In milliseconds: how long new data channels share one call of the function, and how long they wait for it. */
const [SHARED, WAIT] = [1_000, 10_000];

export const ICE_SERVERS = "an array of { urls, username?, credential? }";

/** @param {RTCIceServer | undefined} server */
const isIceServer = (server) =>
  [server?.urls, server?.username ?? "", server?.credential ?? ""].flat().every((value) => typeof value === "string");

/**
 * @param {unknown} value
 * @returns {value is RTCIceServer[]}
 */
export const areIceServers = (value) => Array.isArray(value) && value.every(isIceServer);

/**
 * Wraps the application's function. If that fails or is slow, a channel uses its last good result.
 *
 * @type {(source: () => unknown) => () => Promise<RTCIceServer[]>}
 */
function renewing(source) {
  /** @type {RTCIceServer[]} */
  let latest = [];
  let [call, sharedUntil] = [Promise.resolve(), -Infinity];
  const renew = async () => {
    // The caller is inside the node, which the function may want to use.
    const iceServers = await Promise.resolve().then(() => source());
    if (!areIceServers(iceServers)) throw new TypeError(`expected it to return ${ICE_SERVERS}`);
    // The constructor validates the URLs.
    if (globalThis.RTCPeerConnection) new RTCPeerConnection({ iceServers }).close();
    latest = iceServers;
  };
  /** @param {unknown} error */
  const warn = (error) => console.warn(`paxoskv: options.iceServers failed, and will be retried: ${messageOf(error)}`);
  return async () => {
    if (performance.now() >= sharedUntil) {
      sharedUntil = Infinity;
      call = clock
        .within(WAIT, () => "timed out", (/** @type {AbortSignal} */ late) => unlessAborted(renew(), late))
        .then(ignore, warn)
        .finally(() => (sharedUntil = performance.now() + SHARED));
    }
    await call;
    return latest;
  };
}

/** @param {import("../webrtc.js").RoomOptions} options */
export const iceSetup = ({ iceServers, iceTransportPolicy }) => ({
  ...(typeof iceServers === "function" ? { renewIceServers: renewing(iceServers) } : { iceServers }),
  turnOnly: iceTransportPolicy === "relay",
});
