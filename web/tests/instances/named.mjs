// Two instances in this process and a native one, whose peers are names. It prints what the CLI reads.

import { join } from "../../pkg/node.js";
import { cli, startNative } from "./native.mjs";

const { flags, ...options } = JSON.parse(process.env.OPTIONS);
const [host] = options.peers;
startNative({ after: (stop) => process.on("exit", stop) }, options, ...flags);
const all = await Promise.all([1, 2].map(() => join("jobs", { ...options, data: undefined, memory: true })));
await Promise.all(all.map((cluster) => cluster.ready()));
await all[0].put("key", 1);
console.log(await cli(options, "get", "key", "--at", host, "--ca-file", options.tls.ca));
process.exit();
