// Runs calls in a worker thread, which makes synchronous file calls. So the store and the application never wait for
// each other in Node's thread pool.

import promises from "node:fs/promises";
import process from "node:process";
import { setTimeout } from "node:timers";
import { Worker } from "node:worker_threads";

import { service } from "./service.js";
import source from "./worker_source.js";

/** @import { Notice } from "./service.js" */

/** Node's permission model forbids workers by default, and would not limit the files of this one. */
export const mayStartWorker = !process.permission;

/** A worker without a store or an open file ends after this many milliseconds. */
const IDLE = 1000;

/** Without the application's preloaded modules. Most of what it allocates is dead after one batch. */
const OPTIONS = { eval: true, execArgv: [], env: {}, resourceLimits: { maxYoungGenerationSizeMb: 2 } };

export class Thread {
  /** @type {Map<number, (event: Notice["event"], text: string) => void>} The open stores, and their listeners. */
  stores = new Map();
  /** The number of open files. They would be closed with the worker. */
  files = 0;

  /** @type {Worker | undefined} */
  #worker;
  /** @type {Record<string, (...values: any[]) => unknown> | undefined} Takes the place of a forbidden worker. */
  #inline;
  /** @type {Map<number, { resolve: (result: any) => void, reject: (error: Error) => void }>} */
  #pending = new Map();
  #lastId = 0;
  /** @type {NodeJS.Timeout | undefined} */
  #idle;

  /** @type {(name: string, ...values: unknown[]) => Promise<any>} */
  call(name, ...values) {
    return new Promise((resolve, reject) => {
      if (!mayStartWorker) return resolve((this.#inline ??= this.#startInline())[name]?.(...values));
      const worker = (this.#worker ??= this.#start());
      // A whole store is moved, because a copy would take twice its size again.
      const whole = name === "write" && values[2] ? /** @type {Uint8Array<ArrayBuffer>[]} */ (values[1]) : [];
      const moved = whole.flatMap(({ buffer, length }) => (buffer.byteLength === length ? [buffer] : []));
      worker.postMessage([++this.#lastId, name, ...values], moved);
      if (this.#pending.size === 0) worker.ref();
      this.#pending.set(this.#lastId, { resolve, reject });
    });
  }

  /** @returns {Record<string, (...values: any[]) => unknown>} */
  #startInline() {
    console.warn("paxoskv: under the permission model, the store shares the application's thread and thread pool");
    return service(/** @type {any} */ (promises), (notice) => this.#notify(notice));
  }

  #start() {
    const worker = new Worker(source, OPTIONS);
    worker.on("message", (message) => (Array.isArray(message) ? this.#settle(message) : this.#notify(message)));
    worker.on("error", (error) => this.#lose(worker, error));
    worker.on("exit", () => this.#lose(worker, new Error("it has exited")));
    return worker;
  }

  /** @param {Notice} notice */
  #notify({ store, event, text }) {
    this.stores.get(store)?.(event, text);
  }

  /** @param {any[]} answer */
  #settle([id, result, error]) {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    if (error) call?.reject(Object.assign(new Error(error.message), { code: error.code }));
    else call?.resolve(result);
    if (this.#pending.size > 0) return;
    this.#worker?.unref();
    if (this.stores.size > 0) return;
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.#endIfIdle(), IDLE).unref();
  }

  #endIfIdle() {
    if (this.#pending.size + this.stores.size + this.files > 0) return;
    this.#worker?.terminate();
    this.#worker = undefined;
  }

  /** @type {(worker: Worker, cause: any) => void} */
  #lose(worker, cause) {
    if (worker !== this.#worker) return;
    this.#worker = undefined;
    // A worker needs descriptors to start, and callers wait for those.
    const code = cause.code === "ERR_WORKER_INIT_FAILED" ? /E[MN]FILE/.exec(cause.message)?.[0] : undefined;
    const error = new Error(`the store's worker thread has failed: ${cause.message}`, { cause });
    for (const { reject } of this.#pending.values()) reject(Object.assign(error, { code }));
    this.#pending.clear();
    if (!code) for (const notify of this.stores.values()) notify("fail", error.message);
  }
}

/** Has the first store, and makes all other file calls. */
export const shared = new Thread();
