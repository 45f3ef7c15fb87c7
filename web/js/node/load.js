// Loads the WebAssembly, which is embedded so that it needs no file and no thread of Node's pool.

import { Buffer } from "node:buffer";
import { inflateRawSync } from "node:zlib";

import { messageOf, refused } from "../common/errors.js";
import { loadOnce } from "../member/load.js";
import * as wasm from "./glue.js";
import { deflated, size } from "./wasm_source.js";

export const loadWasm = loadOnce(async () => {
  try {
    // With room to spare in the first chunk, zlib allocates no other and copies nothing.
    const bytes = inflateRawSync(Buffer.from(deflated, "base64"), { chunkSize: size + 1 });
    // The bindings' asynchronous loader would make Node load its `fetch`, which costs time and memory.
    wasm.initSync({ module: await WebAssembly.compile(bytes) });
    return wasm;
  } catch (cause) {
    throw refused(`cannot load WebAssembly: ${messageOf(cause)}`, cause);
  }
});
