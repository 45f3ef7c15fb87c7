// Lets the rooms of a family, and their notices, share the application's signalling.

/** @import { Signalling } from "../webrtc.js" */

/**
 * A bus whose messages start with a topic. The first room uses none, and its nodes ignore messages that have one.
 *
 * @type {(bus: Signalling, topic: string) => Signalling}
 */
export function withTopic(bus, topic) {
  const prefix = new TextEncoder().encode(`${topic}\0`);
  return {
    send(message, to) {
      const whole = new Uint8Array(prefix.length + message.length);
      whole.set(prefix);
      whole.set(message, prefix.length);
      return bus.send(whole, to);
    },
    subscribe: (receive, id) =>
      bus.subscribe((message) => {
        // The receiver reports a wrong type.
        if (!message?.byteLength) return receive(message);
        const bytes = new Uint8Array(message);
        if (prefix.every((byte, at) => bytes[at] === byte)) receive(bytes.subarray(prefix.length));
      }, id),
  };
}
