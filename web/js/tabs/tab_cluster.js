// The handle of a cluster whose members are all tabs of this browser. It adds `presence` and `broadcast`.

import { clock } from "../common/clock.js";
import { decode } from "../common/decode.js";
import { encode } from "../common/encode.js";
import { read } from "../common/options.js";
import { anySignal } from "../common/signals.js";
import { TabPresence } from "../common/tab_presence.js";
import { unlessAborted } from "../common/waiting.js";
import { Iteration } from "../member/calls.js";
import { Cluster } from "../member/cluster.js";
import { ownSession } from "../member/session.js";
import { untilLeave } from "../member/streams.js";

/** @import { Host } from "../common/tab_presence.js" */
/** @import { Tab } from "../member/tab.js" */

export class TabCluster extends Cluster {
  #presence;

  /**
   * @param {Tab} tab
   * @param {string} memberId
   */
  constructor(tab, memberId) {
    super(tab);
    const address = async () => {
      const { id, ended } = await ownSession(tab);
      const own = tab.sessions.get(id);
      return { id, ended, isClosed: () => Boolean(own?.isClosed) };
    };
    const scope = `paxoskv/${tab.plan.name}`;
    this.#presence = new TabPresence({ scope, memberId, leaving: tab.leaving, address, ...callsOf(tab) });
  }

  get presence() {
    return this.#presence.handle;
  }

  /** @type {(value: unknown, options: unknown) => Promise<number>} */
  async broadcast(value, options) {
    const [copy, { signal }] = [decode(encode(value)), read("broadcast", options, "timeout signal")];
    /** @type {(to: string, timeout: number) => Promise<void>} */
    const send = (to, timeout) => this.send(to, copy, { timeout, signal });
    return this.#presence.broadcast(send, { timeout: Object(options).timeout ?? undefined, signal });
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
      const { timeout, signal } = read("presence", options, "timeout signal");
      /** @param {AbortSignal} late */
      const run = (late) => {
        const over = anySignal(signal, late, tab.leaving);
        over.throwIfAborted();
        return unlessAborted(work(over), over);
      };
      return clock.within(timeout, () => tab.timedOut(), run).catch(tab.fail);
    },
    iterate(options, generate) {
      const [{ signal }, ended] = [read("presence.watch", options, "onQuorum signal"), new AbortController()];
      const over = anySignal(signal, ended.signal, tab.leaving);
      const items = generate(over);
      const take = async () => (await items.next()).value ?? tab.fail(over.reason);
      return untilLeave(tab, new Iteration(take, signal, () => ended.abort()));
    },
  };
}
