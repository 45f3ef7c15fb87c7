// The code of docs/recipes/tabs.md.

import { PaxosError, join } from "paxoskv";

const cluster = await join("app", { rejoin: true });
let isClosed = false;
cluster.closed.then(() => (isClosed = true));
const news = new BroadcastChannel("news");
news.onmessage = ({ data }) => document.body.append(data);

while (!isClosed) {
  try {
    // The first ID wins, and lasts exactly as long as the stored tokens.
    const { value: store } = await cluster.put("store-id", crypto.randomUUID());
    await cluster.lock("socket", async (held) => {
      const socket = new WebSocket(`wss://example.org/news?store=${store}&token=${held.fencingToken}`);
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
    if (!(error instanceof PaxosError)) throw error;
    console.warn(error); // the lock was lost
  }
  await new Promise((done) => setTimeout(done, 1000)); // the server may be down
}
