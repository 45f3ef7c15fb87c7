export const signallingOver = (channel) => ({
  send: (message) => channel.postMessage(message),
  subscribe(receive) {
    const listener = ({ data }) => receive(data);
    channel.addEventListener("message", listener);
    return () => channel.removeEventListener("message", listener);
  },
});
