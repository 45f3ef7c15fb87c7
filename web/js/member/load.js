// Loads the WebAssembly.

import { clock } from "../common/clock.js";
import { ignore, refused } from "../common/errors.js";
import { isWorkerd } from "../common/realms.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { buildOf } from "./plan.js";

/** The dev server of Vite before version 8 moves the package's modules, but not the file at `path` in the package. */
function outsideViteDeps(url, path) {
  const at = url.href.indexOf("/.vite/deps/");
  return at < 0 ? url : new URL(`${url.href.slice(0, at)}/paxoskv/${path}`);
}

/** Shares one load among all callers. A load that failed, as without a network, is tried again by the next caller. */
export function loadOnce(begin) {
  let loading;
  return () => (loading ??= begin().catch((error) => Promise.reject(((loading = undefined), error))));
}

/** Network errors and HTTP errors have this name. */
const isDownloadFailure = (cause) => Boolean(cause) && (cause.name === "TypeError" || isDownloadFailure(cause.cause));

/** Repeats a failed download if the caller has set a timeout. Once `late` is aborted, the last failure is the error. */
export async function loadWithin(begin, { timeout = Infinity, signal = undefined }, late) {
  for (let pause = 100; ; pause = Math.min(2 * pause, 1000)) {
    try {
      return await unlessAborted(begin(), signal, late);
    } catch (error) {
      if (timeout === Infinity || !isDownloadFailure(error?.cause)) throw error;
      await clock.sleep(pause, anySignal(signal, late));
      signal?.throwIfAborted();
      if (late.aborted) throw error;
    }
  }
}

/**
 * Chromium may never finish a streaming compilation that a freeze has interrupted, so each `resume` starts another.
 *
 * @param {URL} url
 * @returns {Promise<WebAssembly.Module | Response>} A response that cannot be streamed is left to the bindings.
 */
function compileDespiteFreezes(url) {
  const done = new AbortController();
  const compile = async () => {
    const response = await fetch(url);
    const canStream = response.ok && response.headers.get("content-type") === "application/wasm";
    return canStream ? WebAssembly.compileStreaming(response) : response;
  };
  return new Promise((resolve, reject) => {
    compile().then(resolve, reject);
    document.addEventListener("resume", () => compile().then(resolve, reject), { signal: done.signal });
  }).finally(() => done.abort());
}

/** @param {URL} url The bindings await the result only if the page has not called `init`, so it is lazy. */
function sourceAt(url) {
  if (!globalThis.document || !("onfreeze" in document)) return url;
  return { then: (resolve, reject) => compileDespiteFreezes(url).then(resolve, reject) };
}

/** Loads it from the address that `locate` returns, unless the page has called `init` before. */
export async function load(wasm, locate, folder = buildOf(wasm)) {
  // All requests would share one instance.
  if (isWorkerd()) throw refused('this entry point does not work in workerd: import "paxoskv/workerd" instead');
  let url;
  try {
    url = outsideViteDeps(locate(), [folder, "paxoskv_bg.wasm"].filter(Boolean).join("/"));
    // Node's fetch reads no files.
    const bytes = url.protocol === "file:" && globalThis["process"].getBuiltinModule("node:fs/promises").readFile(url);
    if (bytes) bytes.catch(ignore);
    await wasm.default({ module_or_path: bytes || sourceAt(url) });
    return wasm;
  } catch (cause) {
    if (/CSP|unsafe-eval/.test(cause?.message)) {
      throw refused("the Content-Security-Policy forbids WebAssembly: add 'wasm-unsafe-eval' to script-src", cause);
    }
    throw refused(`cannot load WebAssembly from ${url}: serve paxoskv_bg.wasm there, or call init first`, cause);
  }
}
