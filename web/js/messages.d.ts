import type { CallOptions, Iteration, Message } from "./types/cluster.js";

export type { Message };

/** A cluster or room of any entry that has messages, or a held lock or leadership. */
export interface Mailbox {
  messages(): Iteration<Message>;
}

/**
 * Calls `listener` with each message. All listeners of a mailbox get the same `Message`, in the order in which they
 * subscribed, and the first `answer` counts. While there is no listener, messages wait in the mailbox, but one that
 * arrives just as the last listener stops can be lost.
 *
 * A listener is not awaited. Its error is uncaught, like that of an event listener, and does not affect the others.
 * A `call` rejects with `Refused` if all listeners have failed.
 * The subscription ends when the returned function is called, when `signal` is aborted, or when `messages()` would end.
 */
export function subscribe<T = unknown>(
  mailbox: Mailbox,
  listener: (message: Message<T>) => unknown,
  options?: CallOptions,
): () => void;
