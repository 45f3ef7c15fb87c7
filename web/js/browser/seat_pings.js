// Finds the seats of hung tabs long before their links time out.
//
// A tab posts `ping` on the channel `paxoskv/<cluster>/pings`, and each seat replies with its number. Replies need no
// timer, which a hidden page may lack. Only tabs that fill free seats reply: those with the option `seat` do not. So
// one that replies also holds the Web Lock `paxoskv/<cluster>/pings/<seat>`.

import { clock } from "../common/clock.js";
import { onAbort } from "../common/waiting.js";
import { Channel } from "./channel.js";
import { held, post } from "./web_locks.js";

const PING = "ping";

/** In milliseconds. Silence is counted in these intervals, so a pause of the tab that counts adds only one. */
const INTERVAL = 1_000;

/** A seat is pinged from this interval of its silence on. All tabs receive the reply, so few of them have to ask. */
const FIRST_PING = 2;

/** The fewest unanswered pings after which a seat counts as hung. */
const MIN_PINGS = 3;

/** @param {string} cluster */
const channelOf = (cluster) => `paxoskv/${cluster}/pings`;

/**
 * Replies for a seat until one of the signals is aborted.
 *
 * @type {(cluster: string, seat: number, signals: AbortSignal[]) => void}
 */
export function answerPings(cluster, seat, signals) {
  if (signals.some(({ aborted }) => aborted)) return;
  const over = new AbortController();
  const channel = new Channel(channelOf(cluster), (/** @type {unknown} */ message) => {
    if (message === PING) channel.post(seat);
  });
  // The silence of the seat's previous tab must not count against this one.
  channel.post(seat);
  post(`${channelOf(cluster)}/${seat}`, over.signal);
  const stop = onAbort(signals, () => {
    stop();
    over.abort();
    channel.close();
  });
}

export class SeatPings {
  #cluster;
  #limit;
  /** @type {Map<number, number>} For each watched seat, the intervals that have begun since its last reply. */
  #silence = new Map();

  /**
   * @param {string} cluster
   * @param {number} timeout How long a seat may take to reply, in milliseconds.
   */
  constructor(cluster, timeout) {
    this.#cluster = cluster;
    this.#limit = FIRST_PING + Math.max(MIN_PINGS, timeout / INTERVAL);
  }

  /**
   * @param {() => number[]} watched
   * @param {() => void} onSilence Called in each interval in which `hung` may find a seat.
   * @param {AbortSignal} signal
   */
  async watch(watched, onSilence, signal) {
    const channel = new Channel(channelOf(this.#cluster), (/** @type {number} */ seat) => this.#silence.delete(seat));
    while (!signal.aborted) {
      this.#silence = new Map(watched().map((seat) => [seat, (this.#silence.get(seat) ?? 0) + 1]));
      const longest = Math.max(...this.#silence.values());
      if (longest >= FIRST_PING) channel.post(PING);
      if (longest >= this.#limit) onSilence();
      await clock.sleep(INTERVAL, signal);
    }
    channel.close();
  }

  /** The seats whose tabs have promised to reply, and do not. */
  async hung() {
    const locks = await held(`paxoskv/${this.#cluster}/`);
    /** @param {string} name */
    const pagesWith = (name) => locks.filter(({ rest }) => rest === name).map(({ page }) => page);
    return [...this.#silence]
      .filter(([, intervals]) => intervals >= this.#limit)
      .map(([seat]) => seat)
      .filter((seat) => pagesWith(`seat/${seat}`).some((page) => pagesWith(`pings/${seat}`).includes(page)));
  }
}
