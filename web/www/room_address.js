// The address of a room's page: `?room=new` creates a room, and `?room#TICKET` joins one.
//
// The ticket contains the secret, so it is only ever in the fragment, which browsers do not send. `relay=wss://HOST`
// selects the relay of a new room, and `replace=manual` keeps observers from taking seats by themselves.

// Chat applications may turn "#" into "%23", which moves the ticket into the query.
const query = () => new URLSearchParams(location.search.replace(/%(25)*23room.*/i, ""));

export const isRoomPage = () => query().has("room");
export const isNewRoom = () => query().get("room") === "new";
export const isManual = () => query().get("replace") === "manual";
export const ticketInAddress = () => location.href;

/** By default the page's own server, which has the page under `www/`. */
export const relayAddress = () =>
  query().get("relay") ?? new URL("..", location.href).href.replace(/^http/, "ws").replace(/\/$/, "");

/** @param {string} room */
function address(room) {
  const kept = new URLSearchParams([...query()].filter(([name]) => ["relay", "replace"].includes(name)));
  return `${location.origin}${location.pathname}?${[room, String(kept)].filter(Boolean).join("&")}`;
}

export const tabsLink = () => address("");
export const newRoomLink = () => address("room=new");

/** @param {string} ticket */
export const invitationLink = (ticket) => `${address("room")}#${ticket}`;

/** Whether the page or its relay has an address that means another host on every device. */
export const isLocal = () =>
  [location.origin, relayAddress()].some((url) =>
    /\/\/(([^/]+\.)?localhost\.?|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])([:/]|$)/i.test(url),
  );
