// `useRoom`. `react.d.ts` documents it.

import { useCallback, useEffect, useMemo, useRef, useSyncExternalStore } from "react";

import { invalid } from "../common/errors.js";
import { keepLink, wantedLink, watchLink, writeLink } from "./link.js";
import { checkSame } from "./options.js";
import { CONNECTING, Visit } from "./visit.js";

/** @import { RoomState, Rooms, UseRoomOptions } from "../react.js" */
/** @import { Room } from "../webrtc.js" */

/** Names the room that is being created for the page's address, which all components with `link` share. */
const NEW_LINK = {};

/** @type {(source: Rooms | Room | undefined, given?: UseRoomOptions) => RoomState} */
export function useRoom(source, given) {
  checkArguments(source, given);
  const { link, ticket, ...options } = given ?? {};
  /** @type {{ current: Room | undefined }} */
  const linked = useRef(undefined);
  const readAddress = () => wantedLink(linked.current?.ticket);
  // A server, and the render that hydrates its page, do not know the address.
  const address = useSyncExternalStore(watchLink, () => (link ? readAddress() : undefined), () => undefined);
  const newRoom = useMemo(() => ({}), [ticket || undefined]);
  const wanted = link ? (address === "" ? NEW_LINK : address) : ticket || newRoom;
  const name = source && ("join" in source ? wanted : source);

  /** @param {() => void} changed */
  const subscribe = (changed) =>
    source && name ? (Visit.find(name) ?? new Visit(name, source, options)).subscribe(changed) : () => {};
  const read = () => Visit.find(name)?.state ?? CONNECTING;
  const state = useSyncExternalStore(useCallback(subscribe, [name]), read, () => CONNECTING);

  useEffect(() => checkSame({ options: Visit.find(name)?.options ?? options }, { options }, "useRoom"));
  useEffect(() => {
    const isCurrent = link && address === readAddress();
    linked.current = link ? state.room : undefined;
    if (!isCurrent || !state.room) return undefined;
    writeLink(state.room.ticket);
    Visit.find(name)?.dropName(NEW_LINK);
    return keepLink(state.room.ticket);
  });
  return state;
}

/** @type {(source: unknown, options: UseRoomOptions | undefined) => void} */
function checkArguments(source, options) {
  /** @param {string} method */
  const has = (method) => typeof Object(source)[method] === "function";
  if (source && !has("successors") && !(has("createRoom") && has("join"))) {
    throw invalid('useRoom: expected { createRoom, join } of "paxoskv/webrtc", or a room');
  }
  if (typeof (options ?? {}) !== "object") throw invalid("options: expected an object, such as { ticket }");
  if (has("successors") && Object.values({ ...options, follow: undefined }).some((value) => value !== undefined)) {
    throw invalid("useRoom: a room that is already open takes only `follow`; pass other options to join");
  }
  for (const flag of /** @type {const} */ (["link", "follow"])) {
    if (typeof (options?.[flag] ?? false) !== "boolean") throw invalid(`options.${flag}: expected true or false`);
  }
  if (typeof (options?.ticket ?? "") !== "string") throw invalid("options.ticket: expected a string");
  if (options?.link && options.ticket) throw invalid("options.ticket: cannot be used with `link`");
}
