// Sessions, and messages to them.

import { decode } from "../common/decode.js";
import { DISPOSE } from "../common/dispose.js";
import { encode } from "../common/encode.js";
import { REFUSE } from "../common/errors.js";
import { refuseOptions, warnOfOptions } from "../common/ignored.js";
import { read } from "../common/options.js";
import { unlessAborted } from "../common/waiting.js";
import { follow, timed } from "./calls.js";
import { whileQuorum } from "./cleanup.js";
import { Handle } from "./handle.js";
import { warnOfOtherReaders } from "./readers.js";
import { cannotDetach } from "./tenure.js";

/** For each member among tabs, the broadcasts that markers in its mailbox stand for. See `tabs/inbox.js`. */
export const inboxes = new WeakMap();

/** A message that this tab has received. If its sender waits for an answer, it hears that there will be none when nobody has this any more. */
class Message extends Handle {
  #tab;
  #received;

  constructor(tab, received) {
    super();
    [this.#tab, this.#received] = [tab, received];
    const message = { from: decode(received.sender()), data: decode(received.data()) };
    const { from, data } = inboxes.get(tab)?.take(message.data) ?? message;
    this.from = from;
    this.data = data;
    // It can be destructured, and the message can still be cloned.
    Object.defineProperty(this, "answer", { value: this.answer.bind(this), writable: true, configurable: true });
  }

  [REFUSE]() {
    this.#received?.free();
    this.#received = undefined;
  }

  async answer(answer, options) {
    refuseOptions(options, "answer takes no options");
    const [bytes, received] = [encode(answer), this.#received];
    this.#received = undefined;
    if (received) await this.#tab.call(() => received.answer(bytes));
  }
}

/** The messages of a stream of the node. */
export const messages = (tab, session, begin, signal) =>
  warnOfOtherReaders(tab, session, tab.iterate(begin, signal, (received) => new Message(tab, received)), signal);

/** Opens a session, or gives the tab's own. There is one object for each, however often it is asked for. */
export async function openSession(tab, isOwn, { ttl = undefined, timeout, signal }) {
  const open = (core, left) => (ttl === undefined ? core.session(isOwn, left) : core.ttlSession(ttl, left));
  return adoptSession(tab, await timed(tab, { timeout, signal }, open));
}

/** The tab's own session, however long that takes. */
export const ownSession = (tab) =>
  openSession(tab, true, { timeout: Infinity, signal: undefined }).then(({ session }) => session);

/** Takes ownership of a session of the WebAssembly. */
export function adoptSession(tab, opened) {
  const id = decode(opened.id());
  if (tab.sessions.has(id)) opened.free();
  else tab.sessions.set(id, { session: new Session(tab, id, opened), opened });
  return tab.sessions.get(id);
}

/** Records whether the application itself ends a session. Once the session has ended, the mark is final. */
export function markClosed(tab, id, isClosed = true) {
  const entry = tab.sessions.get(id);
  if (entry) entry.isClosed = isClosed;
}

class Session extends Handle {
  #tab;
  /** That of the WebAssembly, until it is closed or has ended. */
  #opened;
  #closing;
  #state = "active";

  constructor(tab, id, opened) {
    super();
    [this.#tab, this.#opened] = [tab, opened];
    this.id = id;
    this.ttl = decode(opened.ttl());
    this.ended = this.#follow();
  }

  async #follow() {
    for await (const state of this.#tab.iterate(() => this.#opened.states())) {
      this.#state = state;
      this.#tab.changes.notify();
    }
    // A TTL session also gets here when the tab leaves, which must not end it.
    if (this.ttl) this.#take()?.detach();
    else this.#take()?.free();
  }

  #take() {
    const opened = this.#opened;
    this.#opened = undefined;
    // After a detach, another object may stand for the same session.
    if (opened) this.#tab.sessions.delete(this.id);
    return opened;
  }

  detach() {
    if (!this.ttl) throw cannotDetach();
    if (!this.#opened) return this.id;
    this.#tab.holdings.forEach((owner) => owner.session === this.id && owner.outlivesTab && owner.detach());
    this.#take()?.detach();
    this.#state = "ended";
    return this.id;
  }

  get state() {
    // The node asks its clock, since a busy thread may not have let it say that it is suspended.
    const state = this.#opened?.state() ?? this.#state;
    return state === "active" && this.#tab.isFrozen && !this.ttl ? "suspended" : state;
  }

  states(options) {
    const { signal } = read("states", options, "signal");
    const now = () => ({ value: this.state, version: this.state, isLast: this.state === "ended" });
    return follow(this.#tab.changes, now, signal);
  }

  /** Unlike `close`, this leaves a detached session alone. */
  async [DISPOSE]() {
    if (this.#opened && !this.#tab.leaving.aborted) await whileQuorum(this.#tab, this.#close());
  }

  async close(options) {
    warnOfOptions("close", options);
    await this.#tab.withinDefault(this.#close());
  }

  async #close() {
    markClosed(this.#tab, this.id);
    const opened = this.#take();
    if (opened) this.#closing = this.#tab.call(() => opened.close()).then(() => this.ended);
    else if (this.ttl) this.#closing ??= this.#tab.call((core) => core.endSession(this.id));
    await this.#tab.guard((stall) => unlessAborted(this.#closing, stall));
  }

  toString() {
    return this.id;
  }

  toJSON() {
    return this.id;
  }
}
