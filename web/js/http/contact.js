// Checks that a node is reachable before "paxoskv/http" sends it a write that cannot be repeated.
//
// In browsers and workerd, a refused connection looks like a lost response. A failed read is always safe to retry.

import { isWorkerd } from "../common/realms.js";
import { unlessAborted } from "../common/waiting.js";
import { CLUSTER_ID } from "./identity.js";
import { HttpError } from "./request.js";

/** @typedef {(path: string) => Promise<unknown>} Get */

/** How long a node is trusted after a response, in milliseconds. */
export const TRUSTED = 1000;

export const hidesRefusals = () => Boolean(globalThis.location) || isWorkerd();

/** What a client knows about one address. */
export class Contact {
  #freshUntil = 0;
  /** @type {Promise<void> | undefined} Concurrent writes share one probe. */
  #probe;

  get #isFresh() {
    return performance.now() < this.#freshUntil;
  }

  /** @type {(path: string, response: Response) => void} A proxy may answer itself, or drop the ID. */
  heard(path, { status, headers }) {
    const isFromNode = headers.has(CLUSTER_ID) || (status < 500 && path.startsWith("/v1/"));
    if (isFromNode) this.#freshUntil = performance.now() + TRUSTED;
    else if (status >= 500) this.lost();
  }

  lost() {
    this.#freshUntil = 0;
  }

  /**
   * Resolves once the node has answered recently.
   *
   * @param {Get} get Reports its response to `heard`, and ends with `signal`.
   * @param {string} fallback A path to read, for proxies that do not forward `/healthz`.
   * @param {AbortSignal} signal
   */
  async confirm(get, fallback, signal) {
    while (!this.#isFresh && !signal.aborted) {
      // In workerd, the probe of a cancelled request never settles.
      if (isWorkerd()) this.#probe = undefined;
      this.#probe ??= this.#ask(get, fallback, signal).finally(() => (this.#probe = undefined));
      await unlessAborted(this.#probe, signal).catch((error) => signal.aborted || Promise.reject(error));
    }
    if (signal.aborted) throw new HttpError({ code: "Timeout", detail: "no node answered in time" });
  }

  /** @type {(get: Get, fallback: string, signal: AbortSignal) => Promise<void>} */
  async #ask(get, fallback, signal) {
    await get("/healthz").catch(() => {});
    if (this.#isFresh) return;
    // After an abort, the next caller probes instead.
    await get(fallback).catch((error) => this.#isFresh || signal.aborted || Promise.reject(error));
  }
}
