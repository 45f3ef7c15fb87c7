// Sessions, and messages to them.

import { follow } from "./calls.js";
import { decode } from "./decode.js";
import { encode } from "./encode.js";
import { read } from "./options.js";

/** A message that this tab has received. If its sender waits for an answer, it hears that there will be none when nobody has this any more. */
class Message {
  #tab;
  #received;

  constructor(tab, received) {
    [this.#tab, this.#received] = [tab, received];
    this.from = decode(received.sender());
    this.data = decode(received.data());
  }

  async answer(answer) {
    const [bytes, received] = [encode(answer), this.#received];
    this.#received = undefined;
    if (received) await this.#tab.call(() => received.answer(bytes));
  }
}

/** The messages of a stream of the node. */
export const messages = (tab, begin, signal) => tab.iterate(begin, signal, (received) => new Message(tab, received));

/** Opens a session, or gives the tab's own. There is one object for each, however often it is asked for. */
export async function openSession(tab, isOwn, { timeout, signal }) {
  const opened = await tab.call((core) => core.session(isOwn, timeout), signal);
  const id = decode(opened.id());
  if (tab.sessions.has(id)) opened.free();
  else tab.sessions.set(id, { session: new Session(tab, id, opened), opened });
  return tab.sessions.get(id);
}

class Session {
  #tab;
  /** That of the WebAssembly, until it is closed or has ended. */
  #opened;
  #closing;
  #state = "active";

  constructor(tab, id, opened) {
    [this.#tab, this.#opened] = [tab, opened];
    this.id = id;
    this.ended = this.#follow();
  }

  async #follow() {
    for await (const state of this.#tab.iterate(() => this.#opened.states())) {
      this.#state = state;
      this.#tab.changes.notify();
    }
    this.#tab.sessions.delete(this.id);
    this.#opened?.free();
    this.#opened = undefined;
  }

  get state() {
    // The node asks its clock, since a busy thread may not have let it say that it is suspended.
    const state = this.#opened?.state() ?? this.#state;
    return state === "active" && this.#tab.isFrozen ? "suspended" : state;
  }

  states(options) {
    const { signal } = read("states", options, "signal");
    const now = () => ({ value: this.state, version: this.state, isLast: this.state === "ended" });
    return follow(this.#tab.changes, now, signal);
  }

  async close() {
    const opened = this.#opened;
    this.#opened = undefined;
    this.#tab.sessions.delete(this.id);
    if (opened) this.#closing = this.#tab.call(() => opened.close()).then(() => this.ended);
    await this.#closing;
  }

  toString() {
    return this.id;
  }

  toJSON() {
    return this.id;
  }
}
