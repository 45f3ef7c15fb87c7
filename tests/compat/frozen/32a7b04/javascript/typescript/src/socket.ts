// The code of docs/guide/socket.md.

import { PaxosError, join } from "paxoskv";

const cluster = await join("app", { transport: "tabs" });
const news = new BroadcastChannel("news");
news.onmessage = ({ data }) => document.body.append(data);

for (;;) {
  try {
    await cluster.lock("socket", async (held) => {
      const socket = new WebSocket(`wss://example.org/news?token=${held.fencingToken}`);
      socket.onmessage = ({ data }) => {
        document.body.append(data); // a channel does not deliver to the tab that posts
        news.postMessage(data);
      };
      await new Promise((done) => {
        socket.onclose = done;
        held.signal.onabort = done;
      });
      socket.close();
    });
  } catch (error) {
    if (!(error instanceof PaxosError && error.code === "LeaseEnded")) throw error;
  }
  await new Promise((done) => setTimeout(done, 1000)); // the server may be down
}
