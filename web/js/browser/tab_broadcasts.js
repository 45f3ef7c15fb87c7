// `broadcast` among the tabs of one browser, for lite and the full builds.
//
// The message goes out once, on a channel. So it also reaches members that are frozen, which hold no presence lock. The
// sender waits only for the members that hold one.

import { ignore } from "../common/errors.js";
import { sleep } from "../common/sleep.js";
import { onAbort } from "../common/waiting.js";
import { warn } from "../common/warn.js";

/** @typedef {{ from: string, data: any }} Broadcast */
/** @typedef {{ id: string }} Recipient */
/** @typedef {{ message: Broadcast | undefined, signal: AbortSignal, confirmed: number }} Call */
/** @typedef {{ id: string, by: string, accepted: boolean[] }} Reply */

/**
 * @typedef {object} Batch Calls that were made together. They share a query, a post and each recipient's reply.
 * @property {Call[]} calls
 * @property {number} timeout
 * @property {Promise<Recipient[]>} listed
 * @property {Promise<void>} replied
 */

/**
 * @typedef {object} Recipients
 * @property {() => Promise<Recipient[]>} others The other members that are registered and not frozen.
 * @property {(to: string, timeout: number) => Promise<unknown>} send
 */

/** How long `broadcast` waits for a busy tab unless it has a timeout, in milliseconds. */
export const CONFIRMATION = 5_000;

/** How often a sender that waits checks whether its recipients are still there, in milliseconds. */
const CHECK_EVERY = 250;

/** The most calls in a batch. */
const BATCH = 100;

/** The errors of a send that concern only its recipient. */
const MISSED = ["LeaseEnded", "Timeout", "Overloaded"];

/** One member's end of the channel. */
export class Broadcasts {
  #name;
  #leaving;
  #accept;
  #sleep;
  /** @type {BroadcastChannel | undefined} Opened on first use. */
  #channel;
  /** @type {string | undefined} Set while the member is a recipient. */
  #address;
  /** @type {Map<string, (reply: Reply) => void>} By the ID of each post that waits for replies. */
  #pending = new Map();
  /** @type {Batch | undefined} It takes further calls until its query begins. */
  #batch;

  /**
   * @param {string} scope Names the cluster.
   * @param {AbortSignal} leaving
   * @param {(message: Broadcast) => boolean | Promise<boolean>} accept Puts it into the mailbox, unless that is full.
   * @param {(milliseconds: number) => Promise<unknown>} timer
   */
  constructor(scope, leaving, accept, timer = sleep) {
    this.#name = `paxoskv-broadcasts/${JSON.stringify(scope)}`;
    this.#leaving = leaving;
    this.#accept = accept;
    this.#sleep = timer;
    // A message to an open channel would evict the page from the back-forward cache.
    onAbort([leaving], () => this.#channel?.close());
  }

  /** @param {string | undefined} address The member's, before it is listed there, or `undefined` to stop. */
  listen(address) {
    this.#address = address;
    this.#open();
  }

  #open() {
    if (this.#leaving.aborted) return undefined;
    if (!this.#channel) {
      this.#channel = new BroadcastChannel(this.#name);
      this.#channel.onmessage = ({ data }) => (data.by ? this.#pending.get(data.id)?.(data) : this.#receive(data));
      this.#channel.onmessageerror = () => warn("this tab has missed broadcasts, because it cannot decode one");
    }
    return this.#channel;
  }

  /** @param {{ id: string, messages: Broadcast[] }} post */
  async #receive({ id, messages }) {
    const by = this.#address;
    if (!by) return;
    const accepted = await Promise.all(messages.map((message) => this.#accept(message)));
    if (accepted.includes(false)) warn("this tab has missed broadcasts, because its mailbox is full: read messages()");
    this.#open()?.postMessage({ id, by, accepted });
  }

  /**
   * Resolves to the number of members that have confirmed it.
   *
   * @param {Broadcast | undefined} message Without one, each recipient gets a `send`.
   * @param {{ signal: AbortSignal, timeout?: number | undefined }} limits The signal covers leaving too.
   * @param {Recipients} recipients
   */
  async post(message, { signal, timeout = CONFIRMATION }, recipients) {
    const isOpen = this.#batch?.timeout === timeout && this.#batch.calls.length < BATCH;
    const { calls, listed, replied } = (isOpen && this.#batch) || this.#startBatch(timeout, recipients);
    const call = { message, signal, confirmed: 0 };
    calls.push(call);
    /** @param {Recipient} recipient */
    const reach = ({ id }) =>
      recipients.send(id, timeout).then(
        () => void (call.confirmed += 1),
        (error) => (MISSED.includes(error?.code) && !signal.aborted ? undefined : Promise.reject(error)),
      );
    let stop = ignore;
    try {
      // In Firefox, the further promises of `unlessAborted` and `Promise.all` would make a burst a third slower.
      await new Promise((resolve, reject) => {
        stop = onAbort([signal], reject);
        /** @param {Recipient[]} all */
        const finish = (all) => void (message ? replied : Promise.all(all.map(reach))).then(resolve, reject);
        listed.then(finish).catch(reject);
      });
    } finally {
      stop();
    }
    return call.confirmed;
  }

  /** @type {(timeout: number, recipients: Recipients) => Batch} */
  #startBatch(timeout, { others }) {
    /** @type {Call[]} */
    const calls = [];
    // A member that is listed before the post was listening before it, and so will reply.
    const listed = Promise.resolve().then(() => ((this.#batch = undefined), others()));
    const replied = listed.then((all) => this.#publish(calls, all, timeout, others));
    // The calls report the error, but may get it from `listed`.
    replied.catch(ignore);
    return (this.#batch = { calls, timeout, listed, replied });
  }

  /** @type {(calls: Call[], listed: Recipient[], timeout: number, others: Recipients["others"]) => Promise<void>} */
  async #publish(calls, listed, timeout, others) {
    const posted = calls.filter(({ message, signal }) => message && !signal.aborted);
    if (!posted.length) return;
    const [id, end] = [crypto.randomUUID(), performance.now() + timeout];
    const waiting = new Set(listed.map((recipient) => recipient.id));
    this.#open()?.postMessage({ id, messages: posted.map(({ message }) => message) });
    const replied = new Promise((resolve) => {
      this.#pending.set(id, ({ by, accepted }) => {
        if (waiting.delete(by)) posted.forEach((call, index) => (call.confirmed += Number(accepted[index])));
        if (!waiting.size) resolve(undefined);
      });
    });
    try {
      for (let left = timeout; waiting.size && left > 0 && !this.#leaving.aborted; left = end - performance.now()) {
        await Promise.race([replied, this.#sleep(Math.min(left, CHECK_EVERY))]);
        const present = new Set(waiting.size ? (await others()).map((recipient) => recipient.id) : []);
        for (const address of waiting) if (!present.has(address)) waiting.delete(address);
      }
    } finally {
      this.#pending.delete(id);
    }
  }
}
