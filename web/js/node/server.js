// An instance's listener: links, reports and health checks on one port.
//
// A connection belongs to a stranger until its link is authenticated. Strangers are limited in number, time and bytes.
// With TLS, they count from before the handshake.

import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTcpServer, isIP } from "node:net";
import { networkInterfaces } from "node:os";

import { WebSocketServer } from "ws";

import { ignore } from "../common/errors.js";
import { MAX_STRANGER_BYTES, Socket } from "./socket.js";

/** @import { IncomingMessage, ServerResponse } from "node:http" */
/** @import { Socket as Connection } from "node:net" */
/** @import { Address, Tls } from "./tls/tls.js" */

const MAX_STRANGERS = 64;

/** In milliseconds. A slow link needs five round trips. */
const STRANGER_TIMEOUT = 30_000;

/** This many of the oldest strangers never give way to a new one, or a crowd of slow peers would evict each other. */
const SPARED = 16;

/** As many as a native node accepts. */
const MAX_LINKS = 1088;

/** The number of local addresses that a wildcard listener announces. */
const MAX_ANNOUNCED = 16;

/** The kernel's queue of connections that are not accepted yet. */
const BACKLOG = 1024;

/** In milliseconds. */
const REVIVAL_INTERVAL = 1000;

/**
 * @typedef {object} Routes
 * @property {(path: string) => ((socket: Socket) => void) | undefined} upgrade Returns who takes a socket now.
 * @property {(path: string) => [status: number, text: string] | undefined} get
 * @property {() => void} moved Called when `announced` has changed.
 */

/** @type {(host: string, port: number) => string} */
export const authority = (host, port) => (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`);

/** @param {string} ip */
export const isLoopback = (ip) => ip === "::1" || /^(::ffff:)?127\./.test(ip);

/** @param {string} ip */
const isLinkLocal = (ip) => ip.includes("%") || ip.startsWith("fe80:");

/**
 * The addresses of a wildcard listener. Nobody would dial an instance that is not listed, unless it announces them.
 *
 * @param {string} family
 */
function ownIps(family) {
  try {
    const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
    const usable = all.filter((own) => !isLinkLocal(own.address) && (family === "IPv6" || own.family === family));
    const external = usable.filter(({ internal }) => !internal);
    return (external.length > 0 ? external : usable).map(({ address }) => address);
  } catch {
    // A sandbox may forbid it.
    return [];
  }
}

/**
 * After an `accept` has failed for lack of file descriptors, Deno silently accepts nothing more. Listening again on the
 * same socket revives it. Closing it instead would let another instance take the port.
 *
 * @param {object} listener
 */
function revive(listener) {
  /** @type {{ _handle?: { listen?(backlog: number): number } }} */ (listener)._handle?.listen?.(BACKLOG);
}

export class Server {
  address = "";
  /** @type {Address[]} The configured peers. A certificate may cover their names instead of an IP address. */
  listed = [];

  /** @type {Address[]} The listener's addresses. It adds those at which peers reach it. */
  #own = [];
  #routes;
  #tls;
  #http = createServer({ maxHeaderSize: 8192 });
  /** @type {import("node:net").Server} With a certificate, it passes connections to `#http` after their handshake. */
  #listener;
  /** @type {WeakMap<Connection, Connection>} The connection under each TLS socket. */
  #carriers = new WeakMap();
  #upgrades;
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #revival;
  /** @type {Map<Connection, ReturnType<typeof setTimeout>>} In the order of their arrival. */
  #strangers = new Map();
  /** @type {Set<Connection>} */
  #links = new Set();

  /**
   * @param {Routes} routes
   * @param {number} maxPayload The longest message, in bytes.
   * @param {Tls | undefined} tls
   */
  constructor(routes, maxPayload, tls) {
    this.#routes = routes;
    this.#tls = tls;
    this.#listener = tls?.acceptor ? createTcpServer({ noDelay: true }) : this.#http;
    this.#upgrades = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload });
    // A failed `accept`, as without file descriptors, must not end the application.
    this.#listener.on("error", ignore);
    this.#listener.on("connection", (connection) => this.#admit(connection));
    this.#http.on("request", (request, response) => this.#respond(request, response));
    this.#http.on("upgrade", (request, connection, head) => {
      this.#upgrade(request, /** @type {Connection} */ (connection), head);
    });
  }

  /** @type {(host: string, port: number) => Promise<void>} Rejects with the system's error. */
  async listen(host, port) {
    const listening = once(this.#listener, "listening");
    // Otherwise `node:cluster` and pm2 would share one port among all processes.
    this.#listener.listen({ host, port, exclusive: true, backlog: BACKLOG });
    await listening;
    if (process.versions.deno) this.#revival = setInterval(revive, REVIVAL_INTERVAL, this.#listener);
    const bound = /** @type {import("node:net").AddressInfo} */ (this.#listener.address());
    this.address = authority(bound.address, bound.port);
    const ips = ["0.0.0.0", "::"].includes(bound.address) ? ownIps(bound.family) : [bound.address];
    this.#own = ips.slice(0, MAX_ANNOUNCED).map((ip) => ({ host: ip, port: bound.port }));
  }

  /** The addresses for peers to dial. */
  get announced() {
    if (!this.#tls?.acceptor) return this.#own.map(({ host, port }) => authority(host, port));
    const mayBeOwn = (/** @type {Address} */ at) =>
      this.#own.includes(at) || (!isIP(at.host) && at.port === this.#own[0]?.port);
    const chosen = this.#tls.choose([...this.#own, ...this.listed]).filter(mayBeOwn);
    return chosen.slice(0, MAX_ANNOUNCED).map(({ host, port }) => `wss://${authority(host, port)}`);
  }

  /** Resolves once the port is free. */
  async close() {
    clearInterval(this.#revival);
    const closed = new Promise((resolve) => this.#listener.close(resolve));
    for (const connection of [...this.#strangers.keys(), ...this.#links]) this.#drop(connection);
    await closed;
  }

  /** @param {Connection} connection */
  #admit(connection) {
    const evicted = this.#strangers.size >= MAX_STRANGERS && [...this.#strangers.keys()][SPARED];
    if (evicted) this.#drop(evicted);
    this.#strangers.set(connection, setTimeout(() => this.#drop(connection), STRANGER_TIMEOUT));
    connection.on("error", ignore).on("close", () => this.#forget(connection));
    this.#tls?.acceptor?.accept(connection, (secure) => {
      this.#carriers.set(secure, connection);
      connection.once("close", () => secure.destroy());
      this.#http.emit("connection", secure.once("close", () => this.#drop(connection)));
    });
  }

  /** @param {Connection} connection */
  #drop(connection) {
    this.#forget(connection);
    connection.destroy();
  }

  /** @param {Connection} connection */
  #forget(connection) {
    clearTimeout(this.#strangers.get(connection));
    this.#strangers.delete(connection);
    this.#links.delete(connection);
  }

  /** @type {(request: IncomingMessage, response: ServerResponse) => void} */
  #respond({ method = "", url = "" }, response) {
    const found = ["GET", "HEAD"].includes(method) && this.#routes.get(url.split("?")[0] ?? "");
    const [status, text] = found || [404, "this instance serves only links, /healthz and /readyz"];
    const headers = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
    response.writeHead(status, { ...headers, Connection: "close" }).end(`${text}\n`);
  }

  /** @type {(request: IncomingMessage, connection: Connection, head: Buffer) => void} */
  #upgrade(request, connection, head) {
    const refuse = (/** @type {string} */ status, /** @type {string} */ why) =>
      void connection.end(`HTTP/1.1 ${status}\r\nContent-Length: ${why.length}\r\nConnection: close\r\n\r\n${why}`);
    // Any web page can reach a loopback port, which needs no secret.
    if (request.headers.origin !== undefined) return refuse("403 Forbidden", "this instance accepts no web pages");
    if (this.#links.size >= MAX_LINKS) return refuse("503 Service Unavailable", "this instance has too many links");
    const take = this.#routes.upgrade(request.url ?? "");
    if (!take) return refuse("503 Service Unavailable", "this instance has no node at this path now");
    this.#upgrades.handleUpgrade(request, connection, head, (inner) => {
      const socket = new Socket(inner);
      const carrier = this.#carriers.get(connection) ?? connection;
      let bytes = 0;
      const count = (/** @type {Buffer} */ chunk) => {
        if ((bytes += chunk.length) > MAX_STRANGER_BYTES) this.#drop(carrier);
      };
      connection.on("data", count);
      inner.once("close", () => this.#forget(carrier));
      socket.onauthenticated = () => (connection.off("data", count), this.#trust(carrier));
      take(socket);
    });
  }

  /** @param {Connection} connection */
  #trust(connection) {
    const { localAddress, localPort } = connection;
    if (!this.#strangers.has(connection) || !localAddress || !localPort) return;
    this.#forget(connection);
    this.#links.add(connection);
    const ip = localAddress.replace(/^::ffff:/, "");
    if (this.#own.some(({ host }) => host === ip) || isLinkLocal(ip)) return;
    const address = { host: ip, port: localPort };
    this.#own = (isLoopback(ip) ? [...this.#own, address] : [address, ...this.#own]).slice(0, MAX_ANNOUNCED);
    // This runs on the WebAssembly's stack.
    queueMicrotask(() => this.#routes.moved());
  }
}
