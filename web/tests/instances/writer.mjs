// Writes batches to a store until it is killed, and prints how many were acknowledged.

import { Store } from "../../pkg/node/disk/store.js";
import { batch } from "./batches.mjs";

const store = new Store(process.argv[2]);
await store.open();
for (let n = 0; ; n++) {
  await store.write([batch(n)], false);
  console.log(n + 1);
}
