// The module "paxoskv/messages": any number of listeners for the messages of one member, of any entry.

export { subscribe } from "./common/subscribe.js";
