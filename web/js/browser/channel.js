// The channels between the tabs of one origin, and the flow of frames on them.
//
// | channel                        | receivers              | messages                                                           |
// |--------------------------------|------------------------|--------------------------------------------------------------------|
// | `paxoskv/<cluster>`            | every node             | `1 here <id> <role>`, from each new node                           |
// | `paxoskv/<cluster>/node/<id>`  | that node              | the same, and `1 open <id> <role> <link>`                          |
// | `paxoskv/<cluster>/link/<link>`| the two ends of a link | frames; `1 up`, `1 taken <frames> <bytes>`, `1 bye <pause> <why>`  |
//
// So a frame wakes only the tab that it is for. The role is `seat` or `observer`, and the pause `short` or `long`.
//
// **These messages stay as they are.** A page may have been open for many releases. It gets a link to tabs of later ones, and the first frame
// there is a Hello. By that it learns which protocol they speak, or that it is outdated.

import { lacks, refused } from "../common/errors.js";
import { whileAwake } from "./page.js";

const MARK = "1";

/** A sender sends no more while so much is on its way. A frame may be longer than this, so only the frames before it count. */
const WINDOW = { frames: 4096, bytes: 16 << 20 };
/** A receiver reports after this part of it. */
const REPORT = 1 / 8;

/** So many random bytes, in hexadecimal. */
export function randomHex(bytes) {
  return Array.from(crypto.getRandomValues(new Uint8Array(bytes)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** A channel, which is listened to until it is closed. */
export class Channel {
  #channel;
  #isOpen = true;

  constructor(name, handle) {
    if (!globalThis.BroadcastChannel) throw refused(lacks("BroadcastChannel, which tabs need"));
    try {
      this.#channel = new BroadcastChannel(name);
    } catch (error) {
      throw refused("cannot open a BroadcastChannel", error);
    }
    if (handle) this.#channel.onmessage = whileAwake(({ data }) => this.#isOpen && handle(data));
  }

  /** Returns whether the browser has taken it. */
  post(message) {
    try {
      this.#channel.postMessage(message);
      return true;
    } catch {
      return false;
    }
  }

  /** Posts words. */
  say(...words) {
    return this.post([MARK, ...words].join(" "));
  }

  close() {
    this.#isOpen = false;
    this.#channel.close();
  }
}

/** Uses a channel that is not listened to. A page that is on its way out may not get one. */
export function once(name, use) {
  try {
    const channel = new Channel(name);
    use(channel);
    channel.close();
  } catch {}
}

/** The words of a message; none where it is no text of this kind. */
export function wordsOf(message) {
  const [mark, ...words] = typeof message === "string" ? message.split(" ") : [];
  return mark === MARK ? words : [];
}

/**
 * Flow control on a link. The browser keeps what is posted to a tab that does not run at the moment, without a bound. So the receiver reports
 * how much it has taken in since the link's beginning, and the sender drops frames rather than be too far ahead.
 */
export class Flow {
  #sent = { frames: 0, bytes: 0 };
  #acknowledged = { frames: 0, bytes: 0 };
  #taken = { frames: 0, bytes: 0 };
  #reported = { frames: 0, bytes: 0 };

  /** Whether one more frame may go out. If so, it counts as sent. */
  maySend(frame) {
    if (isAhead(this.#sent, this.#acknowledged, 1)) return false;
    count(this.#sent, frame);
    return true;
  }

  /** The other end has reported. */
  acknowledge(frames, bytes) {
    this.#acknowledged = { frames, bytes };
  }

  /** One more frame was taken in, or dropped. Returns the report to the sender, when it is time for one. */
  take(frame) {
    count(this.#taken, frame);
    if (!isAhead(this.#taken, this.#reported, REPORT)) return undefined;
    return (this.#reported = { ...this.#taken });
  }
}

function count(sum, frame) {
  sum.frames += 1;
  sum.bytes += frame.length;
}

function isAhead(one, other, part) {
  return one.frames - other.frames >= WINDOW.frames * part || one.bytes - other.bytes >= WINDOW.bytes * part;
}
