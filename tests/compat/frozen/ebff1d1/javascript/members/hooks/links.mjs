/**
 * A transport over one MessagePort for each peer. Each connection is a new channel, which the dialling end sends
 * through that port.
 *
 * @param {{ port: MessagePort, dials: boolean }[]} peers `dials` is true at one end of each port.
 * @returns {import("paxoskv").LinksHook}
 */
export const overPorts = (peers) => (node) => {
  /** @type {(port: MessagePort, redial?: () => void) => void} */
  const attach = (port, redial) => {
    const link = node.connect({
      dialed: Boolean(redial),
      send: (frame) => port.postMessage(frame, [frame.buffer]),
      close({ retryAfter }) {
        port.postMessage("close");
        port.close();
        if (redial && retryAfter !== undefined) setTimeout(redial, retryAfter);
      },
    });
    port.onmessage = ({ data }) => (data === "close" ? link.close() : link.receive(data));
  };
  for (const { port, dials } of peers) {
    const dial = () => {
      if (node.signal.aborted) return;
      const { port1, port2 } = new MessageChannel();
      port.postMessage(port2, [port2]);
      attach(port1, dial);
    };
    if (dials) dial();
    else port.onmessage = ({ data }) => attach(data);
    node.signal.addEventListener("abort", () => port.close());
  }
};
