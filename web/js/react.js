// The module "paxoskv/react": hooks for React 18 and later.

export { useCluster, useKey, useLeader } from "./react/react.js";
export { useMessages } from "./react/messages.js";
export { usePrefix } from "./react/prefix.js";
export { usePresence } from "./react/presence.js";
export { useRoom } from "./react/room.js";
