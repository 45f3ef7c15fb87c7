// The sockets of the package `ws`, with the part of a browser's interface that `links/src/socket.rs` uses.

import { WebSocket } from "ws";

import { messageOf } from "../common/errors.js";
import { lookupToConnect } from "./lookup.js";
import { explain } from "./tls/reasons.js";

/** The close code of a connection that has ended without a close frame. */
const ABNORMAL = 1006;

/** How long a closing socket waits for its peer, in milliseconds. */
const LINGER = 1000;

/** What a peer may send before it is authenticated. Its first frames can arrive with its last proof. */
export const MAX_STRANGER_BYTES = 128 << 10;

export class Socket {
  /** @type {((event: object) => void) | undefined} */
  onopen;
  /** @type {((event: { data: unknown }) => void) | undefined} */
  onmessage;
  /** @type {((event: { code: number, reason: string }) => void) | undefined} */
  onclose;
  /** @type {(() => void) | undefined} Called once the peer has proved that it has the secret. */
  onauthenticated;

  #inner;
  /** Whether large messages are passed on. */
  #isTrusted = false;

  /** @param {WebSocket} inner */
  constructor(inner) {
    this.#inner = inner;
    let failure = "";
    // Without a listener, an error would end the process. A `close` event follows it.
    inner.on("error", (error) => (failure = describe(error)));
    inner.on("open", () => this.onopen?.({}));
    inner.on("message", (data, isBinary) => this.#receive(/** @type {Buffer} */ (data), isBinary));
    inner.on("close", (code, reason) => {
      const why = code === ABNORMAL ? failure || "the connection was lost" : String(reason);
      this.onclose?.({ code, reason: why });
    });
  }

  /** @type {(data: Buffer, isBinary: boolean) => void} */
  #receive(data, isBinary) {
    // The WebAssembly's memory never shrinks, so a stranger's large message must not reach it.
    if (!this.#isTrusted && data.length > MAX_STRANGER_BYTES) return this.#inner.terminate();
    this.onmessage?.({ data: isBinary ? data : "" });
  }

  get bufferedAmount() {
    return this.#inner.bufferedAmount;
  }

  /** @param {Uint8Array} message */
  send(message) {
    if (this.#inner.readyState === WebSocket.OPEN) this.#inner.send(message);
  }

  /** @type {(code?: number, reason?: string) => void} */
  close(code, reason) {
    const inner = this.#inner;
    if (inner.readyState === WebSocket.CONNECTING) return inner.terminate();
    if (inner.readyState !== WebSocket.OPEN) return;
    const timer = setTimeout(() => inner.terminate(), LINGER);
    inner.once("close", () => clearTimeout(timer));
    inner.close(code, reason);
  }

  markAuthenticated() {
    this.#isTrusted = true;
    this.onauthenticated?.();
  }
}

/** A name with several addresses fails with an error for each, and no message of its own. */
function describe(/** @type {Error} */ error) {
  const first = /** @type {Error} */ (error instanceof AggregateError ? error.errors[0] : error);
  return explain(first) ?? messageOf(first);
}

/** The largest `maxValue`, with its key and the overhead of encryption, is below this many bytes. */
const MAX_PAYLOAD = 65 << 20;

/**
 * Like `new WebSocket`. The generated bindings call it under that name, with `new`.
 *
 * @param {string} url
 * @param {import("node:tls").ConnectionOptions} [tls]
 */
export function dial(url, tls) {
  const options = { perMessageDeflate: false, maxPayload: MAX_PAYLOAD, lookup: lookupToConnect };
  return new Socket(new WebSocket(url, /** @type {object} */ ({ ...options, ...tls })));
}

/**
 * For `transport-ws/src/browser/remote.rs`, so that each instance dials with its own TLS settings.
 *
 * @param {import("./tls/tls.js").Tls} tls
 */
export const diallerFor = (tls) => ({
  dial(/** @type {string} */ url) {
    try {
      return dial(url, url.startsWith("wss:") ? tls.connectOptions : undefined);
    } catch (error) {
      throw messageOf(error);
    }
  },
});
