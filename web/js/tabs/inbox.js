// The broadcasts that a member of a full build has received and not yet read.
//
// A frozen member's session may end, and its mailbox with it. So broadcasts wait here, and the mailbox holds only a
// marker for each. That keeps them in order with other messages, and the next session gets the markers again.

import { randomHex } from "../browser/channel.js";
import { decode } from "../common/decode.js";
import { encode } from "../common/encode.js";
import { ignore } from "../common/errors.js";
import { inboxes, openSession } from "../member/session.js";

/** @import { Broadcast } from "../browser/tab_broadcasts.js" */
/** @import { Tab } from "../member/tab.js" */

/** @typedef {Broadcast & { settle: (isAccepted: boolean) => void, session?: string }} Item `data` is CBOR. */

/** The limits of a node's mailbox. */
const [MAX_MESSAGES, MAX_BYTES] = [1_000, 16 << 20];

export class Inbox {
  #tab;
  /** @type {Map<unknown, Item>} By marker, oldest first. `session` is the one whose mailbox has the marker. */
  #items = new Map();
  #bytes = 0;
  #isOpening = false;
  /** The member's own session, which may have ended. */
  #session = "";

  /** @param {Tab} tab */
  constructor(tab) {
    this.#tab = tab;
    inboxes.set(tab, this);
  }

  /** @type {(message: Broadcast) => Promise<boolean>} Resolves once the mailbox has its marker, or is full. */
  async accept(message) {
    if (this.#items.size >= MAX_MESSAGES || this.#bytes >= MAX_BYTES) return false;
    return new Promise((settle) => {
      this.#items.set(randomHex(16), { ...message, settle });
      this.#bytes += message.data.length;
      this.#flush().catch(ignore);
    });
  }

  /** @param {unknown} marker The data of any message. Returns the broadcast that it stands for, if any. */
  take(marker) {
    const item = this.#remove(marker);
    return item && { from: item.from, data: decode(item.data) };
  }

  #clear() {
    for (const marker of this.#items.keys()) this.#remove(marker);
  }

  /** @param {unknown} marker */
  #remove(marker) {
    const item = this.#items.get(marker);
    this.#items.delete(marker);
    this.#bytes -= item?.data.length ?? 0;
    return item;
  }

  async #flush() {
    if (this.#isOpening || !this.#items.size) return;
    if (!this.#tab.sessions.has(this.#session)) await this.#openSession();
    const id = this.#session;
    for (const [marker, item] of this.#items) if (item.session !== id) this.#mark(marker, item, id);
  }

  async #openSession() {
    this.#isOpening = true;
    const opening = openSession(this.#tab, true, { timeout: Infinity, signal: undefined });
    const own = await opening.finally(() => (this.#isOpening = false));
    this.#session = own.session.id;
    own.session.ended.then(() => (own.isClosed ? this.#clear() : this.#flush())).catch(ignore);
  }

  /** @type {(marker: unknown, item: Item, session: string) => Promise<void>} */
  async #mark(marker, item, session) {
    item.session = session;
    try {
      await this.#tab.call((core) => core.send(session, encode(marker), Infinity));
      item.settle(true);
    } catch (error) {
      if (Object(error).code === "Overloaded") this.#remove(marker)?.settle(false);
    }
  }
}
