// `usePresence`. `react.d.ts` documents it.

import { useEffect, useState } from "react";

import { invalid } from "../common/errors.js";
import { fingerprint, known } from "./options.js";
import { follow, isReplaced, show, useListener, useSubscription } from "./react.js";

/** @import { Member, Room } from "../webrtc.js" */

/** @type {WeakMap<Room, Set<{ value: unknown }>>} The values of mounted components. A member shows the latest. */
const offers = new WeakMap();

/** @type {(room: Room, value?: unknown, options?: unknown) => Member[] | undefined} */
export function usePresence(room, value, options) {
  if (room && !room.presence) throw invalid("usePresence: expected a room or a cluster of tabs");
  const notify = useListener(Object(known("usePresence", options, ["onQuorum"])).onQuorum);
  const [, setFailure] = useState();
  useEffect(() => {
    const fail = (/** @type {unknown} */ error) => isReplaced(room, error) || show(error, setFailure);
    return room && value !== undefined ? offer(room, value, fail) : undefined;
  }, [room, fingerprint(value)]);
  /** @param {(members: Member[]) => void} setMembers */
  const watch = (setMembers) => follow(room.presence.watch({ onQuorum: notify }), setMembers);
  return useSubscription(room, watch, [notify]);
}

/**
 * Returns the function that withdraws the value. Sets of one turn share a write, so the member stays listed when React
 * withdraws one value and offers the next.
 *
 * @type {(room: Room, value: unknown, fail: (error: unknown) => void) => () => void}
 */
function offer(room, value, fail) {
  const [own, all] = [{ value }, offers.get(room) ?? new Set()];
  const publish = () => room.presence.set([...all].at(-1)?.value).catch(fail);
  offers.set(room, all.add(own));
  publish();
  return () => {
    all.delete(own);
    publish();
  };
}
