// A chat in any number of tabs. One of them has the socket, and refreshes the token. It runs with "paxoskv/lite" too.

import { join } from "paxoskv";

const log = document.body.appendChild(document.createElement("ul"));
const show = (text = "") => log.append(Object.assign(document.createElement("li"), { textContent: text }));

// A logout that clears the site's data also ends the leadership, and with it the socket and the token.
const cluster = await join("chat", { rejoin: true, onCleared: () => log.replaceChildren() });
const server = cluster.election("server");

let send = (_line = "") => {};
let login = { token: "", expires: 0, signal: AbortSignal.abort() };

async function validToken() {
  if (login.expires < Date.now()) {
    const signal = AbortSignal.any([login.signal, AbortSignal.timeout(10_000)]);
    const { token, lifetime } = await (await fetch("/token", { signal })).json();
    login = { ...login, token, expires: Date.now() + lifetime * 1000 };
  }
  return login.token;
}

server.serve((line) => (line === null ? validToken() : send(String(line))), {
  async onLead({ signal, release }) {
    login = { token: "", expires: 0, signal };
    const token = await validToken();
    const socket = new WebSocket(`wss://example.org/chat?token=${encodeURIComponent(token)}`);
    send = (line = "") => socket.send(line);
    signal.onabort = () => socket.close();
    socket.onclose = release;
    socket.onmessage = ({ data }) => {
      show(data);
      return cluster.broadcast(data);
    };
    await new Promise((open) => (socket.onopen = open));
  },
});

/** Resolves to a valid token. Asking twice does no harm, so the next leader is asked if this one goes away. */
export const token = async () => (await server.call(null, { retry: true })).value;

/** Rejects with `leaderLost` if it is unknown whether the line was sent. */
export const say = (line = "") => server.call(line);

async function listen() {
  for await (const { data } of cluster.messages()) show(String(data));
}

listen();
