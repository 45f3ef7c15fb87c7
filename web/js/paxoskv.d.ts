export * from "./types/cluster.js";
export * from "./types/join.js";
export { default, initSync } from "./types/init.js";
