// The worker thread. It answers `[id, name, ...arguments]` with `[id, result]` or `[id, undefined, error]`.

import files from "node:fs";
import { parentPort } from "node:worker_threads";

import { promisesOver } from "./promises.js";
import { service } from "./service.js";

const port = /** @type {import("node:worker_threads").MessagePort} */ (parentPort);

/** @type {import("./promises.js").Call} */
async function file(name, ...values) {
  if (name !== "read") return Object(files)[`${name}Sync`](...values);
  const [descriptor, into, at] = values;
  return into.subarray(0, files.readSync(descriptor, into, 0, into.length, at));
}

/** @type {Record<string, (...values: any[]) => unknown>} */
const calls = { ...service(promisesOver(file), (notice) => port.postMessage(notice)), file };

port.on("message", async ([id, name, ...values]) => {
  try {
    const result = await calls[name]?.(...values);
    // Each entry has a buffer of its own, which need not be copied.
    const buffers = name === "read" && Array.isArray(result) ? result.map(({ buffer }) => buffer) : [];
    port.postMessage([id, name === "file" && /^f?stat/.test(values[0]) ? { ...Object(result) } : result], buffers);
  } catch (error) {
    const { message, code } = Object(error);
    port.postMessage([id, undefined, { message, code }]);
  }
});
