// The module "paxoskv/node".

export { PaxosError } from "./common/errors.js";
export { join } from "./node/join.js";
