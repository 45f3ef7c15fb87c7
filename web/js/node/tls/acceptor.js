// The listener's side of the TLS handshake.

import { createServer } from "node:tls";

import { ignore } from "../../common/errors.js";

/** @import { Socket as Connection } from "node:net" */

/** The first byte of a TLS connection. */
const HANDSHAKE = 22;

/** The answer to a plain request. Native nodes recognise it. */
const TLS_ONLY = "this node uses TLS: connect with https:// or wss://\n";

/** @param {Connection} connection */
const endsOf = ({ localAddress, remoteAddress, remotePort }) => `${localAddress} ${remoteAddress} ${remotePort}`;

/** It does not listen itself, so that the limits on strangers apply from the first byte. */
export class Acceptor {
  #server;
  /** @type {Map<string, (secure: Connection) => void>} By their ends, which a TLS socket shares. */
  #waiting = new Map();

  /** @param {{ cert: string, key: string }} identity */
  constructor(identity) {
    this.#server = createServer(identity, (secure) => {
      const take = this.#waiting.get(endsOf(secure.on("error", ignore)));
      if (take) take(secure);
      else secure.destroy();
    });
    this.#server.on("tlsClientError", (_, secure) => secure.destroy());
  }

  /** @type {(connection: Connection, take: (secure: Connection) => void) => void} Calls `take` after the handshake. */
  accept(connection, take) {
    connection.once("readable", () => {
      const first = /** @type {Buffer | null} */ (connection.read());
      if (!first) return void connection.destroy();
      if (first[0] !== HANDSHAKE) {
        const head = `HTTP/1.1 400 Bad Request\r\nContent-Length: ${TLS_ONLY.length}\r\nConnection: close\r\n\r\n`;
        return void connection.resume().end(head + TLS_ONLY);
      }
      const ends = endsOf(connection);
      this.#waiting.set(ends, take);
      connection.once("close", () => this.#waiting.get(ends) === take && this.#waiting.delete(ends)).unshift(first);
      this.#server.emit("connection", connection);
    });
  }
}
