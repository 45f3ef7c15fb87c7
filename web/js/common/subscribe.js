// Shares one `messages()` loop among listeners. `messages.d.ts` documents it.

import { REFUSE, ignore, invalid, throwUncaught } from "./errors.js";
import { isA, tagOf } from "./realms.js";
import { onAbort } from "./waiting.js";

/** @import { Mailbox, Message } from "../messages.js" */
/** @typedef {{ listener: (message: Message) => unknown, stop: () => void }} Subscription */

/** @type {WeakMap<Mailbox, Loop>} */
const loops = new WeakMap();

class Loop {
  /** @type {Set<Subscription>} */
  subscriptions = new Set();
  #mailbox;
  #messages;

  /** @param {Mailbox} mailbox */
  constructor(mailbox) {
    this.#mailbox = mailbox;
    this.#messages = mailbox.messages();
    loops.set(mailbox, this);
    // A subscription that is stopped at once takes no message.
    queueMicrotask(() => this.#run());
  }

  async #run() {
    try {
      for await (const message of this.#messages) this.#deliver(message);
    } catch (error) {
      if (Object(error).code !== "Closed") throwUncaught(error);
    }
    this.subscriptions.forEach(({ stop }) => stop());
  }

  /** @param {Message} message It is refused once all listeners have failed, because any other may still answer. */
  #deliver(message) {
    let [called, failed] = [0, 0];
    const fail = () => queueMicrotask(() => ++failed === called && Object(message)[REFUSE]?.());
    for (const subscription of [...this.subscriptions]) {
      if (!this.subscriptions.has(subscription)) continue;
      called += 1;
      try {
        Promise.resolve(subscription.listener.call(undefined, message)).catch((error) => {
          fail();
          throw error;
        });
      } catch (error) {
        fail();
        throwUncaught(error);
      }
    }
  }

  endIfUnused() {
    if (this.subscriptions.size > 0 || loops.get(this.#mailbox) !== this) return;
    loops.delete(this.#mailbox);
    this.#messages.return();
  }
}

/** @type {(options: unknown) => AbortSignal | undefined} `options.js` would add the CBOR encoder to a page of lite. */
function signalOf(options) {
  if (tagOf(options ?? {}) !== "Object") throw invalid("options: expected an object, such as { signal }");
  const { signal = null, ...others } = Object(options);
  const unknown = Object.keys(others).find((name) => others[name] !== undefined);
  if (unknown !== undefined) throw invalid(`options.${unknown}: not an option of subscribe; expected signal`);
  if (signal !== null && !isA(signal, AbortSignal)) throw invalid("options.signal: expected an AbortSignal");
  return signal ?? undefined;
}

/** @type {(mailbox: Mailbox, listener: Subscription["listener"], options?: unknown) => () => void} */
export function subscribe(mailbox, listener, options) {
  if (typeof mailbox?.messages !== "function") throw invalid("subscribe: expected a cluster, a room or a held lock");
  if (typeof listener !== "function") throw invalid("listener: expected a function");
  const signal = signalOf(options);
  if (signal?.aborted) return ignore;
  const loop = loops.get(mailbox) ?? new Loop(mailbox);
  const stop = () => {
    unlisten();
    loop.subscriptions.delete(subscription);
    loop.endIfUnused();
  };
  const subscription = { listener, stop };
  loop.subscriptions.add(subscription);
  const unlisten = onAbort([signal], stop);
  return stop;
}
