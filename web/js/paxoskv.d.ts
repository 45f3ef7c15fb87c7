export * from "./types/cluster.js";
export * from "./types/hooks.js";
export * from "./types/join.js";
export { type InitInput, default, initSync } from "./types/init.js";
