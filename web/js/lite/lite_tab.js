// A tab among others, for "paxoskv/lite": a Web Lock says that it is alive, and a BroadcastChannel carries what tabs say.

import { locks } from "../browser/lock_manager.js";
import { Broadcasts } from "../browser/tab_broadcasts.js";
import { PaxosError, REFUSE, invalid } from "../common/errors.js";
import { refuseOptions } from "../common/ignored.js";
import { sleep } from "../common/sleep.js";
import { firstAborted as aborted } from "../common/waiting.js";
import { warn } from "../common/warn.js";
import { withoutProxies } from "./values.js";

/** So many messages wait in a mailbox. */
const MAILBOX = 1_000;

/** The id of the tab that an address belongs to, which is a UUID. */
export const tabOf = (address) => address.slice(0, 36);

/** Acquires a Web Lock and releases it at once. Resolves to whether it was granted. */
export function probe(name, options) {
  return new Promise((resolve, reject) => {
    locks().request(name, { mode: "shared", ...options }, (lock) => resolve(!!lock)).catch(reject);
  });
}

/** An address begins with the id of its tab, which has a mailbox under that alone, and one for each lock and office. */
export class Tab {
  id = crypto.randomUUID();
  session = Promise.resolve({ id: this.id, toString: () => this.id });
  /** A channel does not hear what it says itself, so there are two. */
  #ear;
  #mouth;
  #listeners = new Set();
  #mailboxes = new Map([[this.id, []]]);
  #over = new AbortController();
  /** Aborted with the reason when this tab has left. */
  over = this.#over.signal;
  #frozen = new AbortController();
  /** Aborted when the browser freezes the page, and replaced when it resumes. */
  frozen = this.#frozen.signal;
  /** Pending while the page is frozen. */
  resumed;

  constructor(scope) {
    this.scope = scope;
    this.#ear = new BroadcastChannel(scope);
    this.#mouth = new BroadcastChannel(scope);
    this.#ear.onmessage = ({ data }) => {
      if (data.to?.startsWith(this.id)) this.#deliver(data);
      this.#notify(data);
    };
    this.broadcasts = new Broadcasts(scope, this.over, (message) => this.#accept(message));
    globalThis.document?.addEventListener("freeze", () => this.#freeze(), { signal: this.over });
  }

  async #freeze() {
    this.resumed = new Promise((resolve) => document.addEventListener("resume", resolve, { once: true }));
    await this.interrupt();
  }

  /** Ends all locks, as a freeze does. Requests that wait for one queue again. */
  async interrupt() {
    if (this.frozen.aborted) return;
    this.#frozen.abort();
    await this.resumed;
    this.#frozen = new AbortController();
    this.frozen = this.#frozen.signal;
  }

  /** Resolves when others can see that this tab is alive. It holds the shared Web Lock `marker` meanwhile. */
  live(marker) {
    return new Promise((resolve, reject) => {
      const hold = () => (resolve(), aborted(this.over));
      const appear = () => locks().request(this.presence(this.id), hold);
      locks()
        .request(marker, { mode: "shared" }, appear)
        .catch((error) => reject(new PaxosError("Refused", error.message)));
    });
  }

  leave(reason) {
    this.#over.abort(reason);
    this.#ear.close();
    this.#mouth.close();
  }

  presence(address) {
    return `${this.scope}/presence/${address.split("/")[0]}`;
  }

  /** Resolves when a session has ended: that of a tab, or of a lock. */
  gone(address, signal) {
    return probe(this.presence(address), { signal });
  }

  isGone(address) {
    return probe(this.presence(address), { ifAvailable: true });
  }

  say(message) {
    if (!this.over.aborted) this.#mouth.postMessage(message);
  }

  /** Resolves to the first thing that `wanted` makes of what is said from now on. */
  on(wanted, signal) {
    return new Promise((resolve) => {
      const listener = (message) => {
        const found = wanted(message);
        if (found) resolve(found);
      };
      this.#listeners.add(listener);
      signal.addEventListener("abort", () => this.#listeners.delete(listener));
    });
  }

  #notify(message) {
    for (const listener of [...this.#listeners]) listener(message);
  }

  /** Puts a broadcast into the tab's own mailbox, unless that is full. */
  #accept(message) {
    const mailbox = this.#mailboxes.get(this.id);
    if (mailbox.length >= MAILBOX) return false;
    mailbox.push(message);
    this.#notify(message);
    return true;
  }

  #deliver(message) {
    const { to, id, asks } = message;
    const mailbox = this.#mailboxes.get(to);
    if (!mailbox) return this.say({ re: id, isClosed: true });
    if (mailbox.length >= MAILBOX) return this.say({ re: id, error: ["Overloaded", "the mailbox is full"] });
    mailbox.push(message);
    if (!asks) this.say({ re: id });
  }

  /** Keeps one mailbox under several addresses until `ended` is aborted. Requests left in it are reported as unread. */
  async open(addresses, ended) {
    const mailbox = [];
    for (const address of addresses) this.#mailboxes.set(address, mailbox);
    await aborted(ended);
    for (const address of addresses) this.#mailboxes.delete(address);
    for (const { id, asks } of mailbox.splice(0)) if (asks) this.say({ re: id, isClosed: true });
  }

  /** What comes to an address until `over` is aborted. */
  async *receive(address, over) {
    const mailbox = this.#mailboxes.get(address) ?? [];
    while (!over.aborted) {
      const turn = new AbortController();
      if (!mailbox.length) await Promise.race([this.on(() => mailbox.length, turn.signal), aborted(over, turn.signal)]);
      turn.abort();
      if (over.aborted) return;
      if (!mailbox.length) {
        warn('another messages() loop took a message; import "paxoskv/messages"');
        continue;
      }
      const { id, from, data, asks } = mailbox.shift();
      if (asks) this.say({ took: id });
      const answer = async (value, options) => {
        refuseOptions(options, "answer takes no options");
        return this.say({ re: id, value: copied(value) });
      };
      const refuse = () => this.say({ re: id, error: ["Refused", "the receiver has failed, and will not answer"] });
      yield Object.defineProperty({ from, data, answer }, REFUSE, { value: refuse });
    }
  }

  /** Resolves to the answer, or to nothing where nobody has received the message. `lost` resolves when its address is no more. */
  async send(to, data, asks, lost) {
    const [id, turn] = [crypto.randomUUID(), new AbortController()];
    let took = false;
    this.on((message) => void (took ||= message.took === id), turn.signal);
    const answered = this.on((message) => message.re === id && message, turn.signal);
    this.say({ to, id, from: this.id, data, asks });
    try {
      let answer = await Promise.race([answered, lost(turn.signal).then(() => {})]);
      // An answer may be on its way. Or its tab has the message still: it says so, or is gone, or nobody knows.
      const gone = async () => {
        await this.gone(tabOf(to), turn.signal);
        await sleep(200, turn.signal);
        return { isClosed: true };
      };
      answer ??= await Promise.race([answered, gone(), sleep(1_000, turn.signal)]);
      if (answer?.error) throw new PaxosError(...answer.error);
      if (!answer || took && answer.isClosed) {
        throw new PaxosError("Timeout", "the receiver lost leadership or left; the request may have run");
      }
      return answer.isClosed ? undefined : answer;
    } finally {
      turn.abort();
    }
  }
}

/** What a value is now. */
export function copied(value) {
  try {
    return structuredClone(value);
  } catch {
    try {
      return structuredClone(withoutProxies(value));
    } catch (error) {
      throw invalid(`value: ${error}`);
    }
  }
}
