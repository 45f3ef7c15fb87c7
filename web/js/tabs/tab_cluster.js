// The handle of a cluster whose members are all tabs of this browser. It adds `presence` and `broadcast`.

import { Broadcasts, CONFIRMATION } from "../browser/tab_broadcasts.js";
import { TabPresence } from "../browser/tab_presence.js";
import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { encode } from "../common/encode.js";
import { ignore } from "../common/errors.js";
import { anySignal } from "../common/signals.js";
import { unlessAborted } from "../common/waiting.js";
import { readCall } from "../member/call_options.js";
import { Iteration } from "../member/calls.js";
import { Cluster, tabOf } from "../member/cluster.js";
import { openSession, ownSession } from "../member/session.js";
import { untilLeave } from "../member/streams.js";
import { Inbox } from "./inbox.js";

/** @import { Host } from "../browser/tab_presence.js" */
/** @import { Tab } from "../member/tab.js" */

/** The default of `maxValue`, in bytes. */
const MAX_VALUE = 1 << 20;

export class TabCluster extends Cluster {
  #presence;
  #broadcasts;
  /** @type {string | undefined} The member's own session at its last broadcast. */
  #from;

  /**
   * @param {Tab} tab
   * @param {string} memberId
   */
  constructor(tab, memberId) {
    super(tab);
    const [scope, inbox] = [`paxoskv/${tab.plan.name}`, new Inbox(tab)];
    this.#broadcasts = new Broadcasts(scope, tab.leaving, (one) => inbox.accept(one), (time) => clock.sleep(time));
    let registered = "";
    const address = async () => {
      const { id, ended } = await ownSession(tab);
      const own = tab.sessions.get(id);
      const isClosed = () => Boolean(own?.isClosed);
      // Closing the session ends `messages`. A member that has a presence value then registers again.
      if (id !== registered) ended.then(() => isClosed() && this.#broadcasts.listen(undefined));
      registered = id;
      this.#broadcasts.listen(id);
      return { id, ended, isClosed };
    };
    this.#presence = new TabPresence({ scope, memberId, leaving: tab.leaving, address, ...callsOf(tab) });
  }

  get presence() {
    return this.#presence.handle;
  }

  /** @type {(value: unknown, options: unknown) => Promise<number>} */
  async broadcast(value, options) {
    const [data, tab] = [encode(value), tabOf(this)];
    const { signal, timeout: limit } = readCall(tab, "broadcast", options, "timeout signal");
    let timeout = Object(options).timeout ?? (limit < Infinity ? limit : CONFIRMATION);
    if (!tab.sessions.has(this.#from)) {
      const end = performance.now() + timeout;
      this.#from = (await openSession(tab, true, { timeout, signal }).catch(ignore))?.session.id;
      timeout = Math.max(end - performance.now(), 0);
    }
    // Otherwise each recipient gets a `send`, which reports what is wrong.
    const canPost = this.#from && data.length <= (tab.plan.setup.maxValue ?? MAX_VALUE);
    const message = canPost ? { from: String(this.#from), data } : undefined;
    /** @type {import("../browser/tab_broadcasts.js").Recipients} */
    const recipients = {
      others: () => this.#presence.others(),
      send: (to, left) => this.send(to, decode(data), { timeout: left, signal }),
    };
    const limits = { signal: anySignal(signal, tab.leaving), timeout };
    return this.#broadcasts.post(message, limits, recipients).catch(tab.fail);
  }

  /** @param {unknown} options */
  messages(options) {
    const messages = super.messages(options);
    this.#presence.register();
    return messages;
  }
}

/** @type {(tab: Tab) => Pick<Host, "call" | "iterate">} */
function callsOf(tab) {
  return {
    async call(options, work) {
      const { timeout, signal } = readCall(tab, "presence", options, "timeout signal");
      /** @param {AbortSignal} late */
      const run = (late) => {
        const over = anySignal(signal, late, tab.leaving);
        over.throwIfAborted();
        return unlessAborted(work(over), over);
      };
      return clock.within(timeout, () => tab.timedOut(), run).catch(tab.fail);
    },
    iterate(options, generate) {
      const { signal } = readCall(tab, "presence.watch", options, "onQuorum signal");
      const ended = new AbortController();
      const over = anySignal(signal, ended.signal, tab.leaving);
      const items = generate(over);
      const take = async () => (await items.next()).value ?? tab.fail(over.reason);
      return untilLeave(tab, new Iteration(take, signal, () => ended.abort()));
    },
  };
}
