// WebSockets that close even if their peer is silent.
//
// Node, Deno and Bun wait for the peer's close frame, which keeps the process alive. Node's WebSocket has no method to
// drop the connection, but its diagnostics channels reveal the TCP socket.
//
// `xtask/src/package/mod.rs` copies this module into the generated bindings, so it must not import anything.

/** @typedef {{ localPort: number, destroy(): void }} TcpSocket */

/** How long the last messages may take to reach the operating system, in milliseconds. */
const LINGER = 2000;

/** @type {WeakMap<WebSocket, TcpSocket>} */
const connections = new WeakMap();

/** @type {TcpSocket | undefined} Up to version 22, Node does not name the WebSocket, but opens it in the same task. */
let opening;
let isObserving = false;

/** @param {{ subscribe(name: string, receive: (message: any) => void): void }} channels */
function observe(channels) {
  /** @type {Set<TcpSocket>} */
  const upgrading = new Set();
  isObserving = true;
  channels.subscribe("undici:client:sendHeaders", ({ request, socket }) => {
    if (request.upgrade !== "websocket" || upgrading.has(socket)) return;
    upgrading.add(socket.once("close", () => upgrading.delete(socket)));
  });
  channels.subscribe("undici:websocket:open", ({ address, websocket }) => {
    const [tcp, other] = [...upgrading].filter(({ localPort }) => localPort === address?.port);
    // Connections to different peers can share a port, and one of them may be the application's.
    if (!tcp || other) return;
    upgrading.delete(tcp);
    if (websocket) return void connections.set(websocket, tcp);
    opening = tcp;
    queueMicrotask(() => (opening = undefined));
  });
}

/** @param {any} socket */
function drop(socket) {
  connections.get(socket)?.destroy();
  // Bun and the package `ws` have this method.
  socket.terminate?.();
  // Deno has no public way, so this must tolerate a change of its internals.
  const { Deno } = /** @type {any} */ (globalThis);
  const id = Object.getOwnPropertySymbols(socket).find(({ description }) => description === "[[rid]]");
  if (id && Number.isInteger(socket[id])) Deno?.[Deno.internal]?.core?.tryClose?.(socket[id]);
}

/**
 * Like `new WebSocket`. The generated bindings call it under that name, with `new`.
 *
 * @param {[url: string, protocols?: string[]]} given
 * @returns {WebSocket}
 */
export function openSocket(...given) {
  const { process } = /** @type {any} */ (globalThis);
  const hasProcess = process?.getBuiltinModule && globalThis.navigator?.userAgent !== "Cloudflare-Workers";
  if (!hasProcess) return new globalThis.WebSocket(...given);
  // On an idle connection, the constructor already sends the handshake.
  if (!isObserving && process.versions?.undici) observe(process.getBuiltinModule("node:diagnostics_channel"));
  const socket = new globalThis.WebSocket(...given);
  socket.addEventListener("open", () => void (opening && connections.set(socket, opening)));
  const close = socket.close.bind(socket);
  socket.close = (...reason) => {
    close(...reason);
    Object(setTimeout(drop, LINGER, socket)).unref?.();
  };
  return socket;
}
