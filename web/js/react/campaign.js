// The campaigns of `useLeader`.

import { DISPOSE } from "../common/dispose.js";
import { ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { firstAborted } from "../common/waiting.js";

/** @import { Election, Held } from "../types/cluster.js" */

/** The least time from a win to the campaign after its release, in milliseconds: a lone tab must not spin. */
const RELEASE_INTERVAL = 1_000;

/**
 * Calls `listener` when the application starts to release, which does not abort `held.signal`.
 *
 * @param {Held} held
 * @param {() => void} listener
 */
function onRelease(held, listener) {
  for (const name of ["release", DISPOSE]) {
    const release = Reflect.get(held, name);
    Reflect.set(held, name, (/** @type {unknown[]} */ ...given) => (listener(), release.apply(held, given)));
  }
}

/**
 * Campaigns until `unmounted` is aborted, and again whenever the leadership is lost, detached or released.
 *
 * @param {Pick<Election, "campaign">} election
 * @param {{ current: unknown }} value
 * @param {number | undefined} ttl
 * @param {AbortSignal} unmounted
 * @param {(held: Held | undefined) => void} setHeld
 */
export async function campaign(election, value, ttl, unmounted, setHeld) {
  while (!unmounted.aborted) {
    const held = await election.campaign(value.current, { ttl, signal: unmounted });
    const [released, earliest] = [new AbortController(), performance.now() + RELEASE_INTERVAL];
    if (!unmounted.aborted) {
      onRelease(held, () => released.abort());
      setHeld(held);
      await firstAborted(held.signal, released.signal, unmounted);
    }
    if (unmounted.aborted) return held.release();
    setHeld(undefined);
    const isReleased = released.signal.aborted;
    // A drain aborts the signal too, and waits for this.
    const release = held.release().catch(ignore);
    if (!isReleased) continue;
    // An earlier campaign could overtake those who wait.
    await release;
    await sleep(Math.max(earliest - performance.now(), 0), unmounted).catch(ignore);
  }
  return undefined;
}
