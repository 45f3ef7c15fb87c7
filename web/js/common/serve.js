// `election.serve`, and the caller's side of it. `types/serve.d.ts` documents both.

import { PaxosError, ignore, invalid, messageOf, throwUncaught } from "./errors.js";
import { interruptible } from "./interruptions.js";
import { quoted } from "./names.js";
import { anySignal } from "./signals.js";
import { after, sleep } from "./sleep.js";
import { unlessAborted } from "./waiting.js";
import { warn } from "./warn.js";

/** @import { Found, Held, Message } from "../types/cluster.js" */
/** @import { Handler, ServeOptions } from "../types/serve.js" */

/**
 * @typedef {object} Host An entry's election.
 * @property {string} name
 * @property {AbortSignal} leaving
 * @property {import("./drain.js").Drain} drain
 * @property {(options: ServeOptions) => Promise<Held>} campaign
 * @property {(held: Held, signal: AbortSignal) => AbortSignal} untilEnded Adds a loss or a release to a signal.
 * @property {(held: Held, signal: AbortSignal) => AsyncIterable<Message>} requests
 */

/** An answer with one of these properties stands for the handler's error, or for the end of the leadership. */
const THROWN = "paxoskv.thrown";
const LOST = "paxoskv.lost";

/** How long a handler can still answer after its leadership has ended, in milliseconds. */
const GRACE = 1_000;

/** How long `onLead` may delay calls without a warning, in milliseconds. */
const SLOW_START = 3_000;

/** The errors of a campaign that a later one would get too. */
const PERMANENT = ["InvalidArgument", "TooLarge", "Unsupported"];

/** The least time between two campaigns, in milliseconds, so that a leader that keeps resigning does not spin. */
const CAMPAIGN_INTERVAL = 1_000;

/** Browsers round their clocks, so a timer can seem to fire this early, in milliseconds. */
const ROUNDING = 20;

/** One election object's `serve`. */
export class Server {
  #host;
  /** @type {Promise<Held> | undefined} The application's latest campaign, until it is served. */
  #given;
  /** @type {AbortController | undefined} Ends the campaign or the leadership that is being served. */
  #turn;
  /** @type {AbortSignal | undefined} */
  #stopped;

  /** @param {Host} host */
  constructor(host) {
    this.#host = host;
  }

  /** @param {Promise<Held>} campaign The application's own, which must not queue behind that of `serve`. */
  adopt(campaign) {
    const use = () => {
      this.#given = campaign;
      this.#turn?.abort();
    };
    // An earlier one may lead, and this one may never win.
    if (this.#given) campaign.then(use, ignore);
    else use();
    return campaign;
  }

  /** @type {(handler: Handler, options: ServeOptions) => () => void} */
  serve(handler, options) {
    if (typeof handler !== "function") throw invalid("serve: expected a function");
    if (this.#stopped?.aborted === false) throw invalid("serve: this election already has a handler; stop that first");
    const stop = new AbortController();
    this.#stopped = anySignal(stop.signal, options.signal, this.#host.leaving, this.#host.drain.signal);
    this.#run(handler, options, this.#stopped).catch((error) => (stop.abort(), throwUncaught(error)));
    return () => stop.abort();
  }

  /** @type {(handler: Handler, options: ServeOptions, stopped: AbortSignal) => Promise<void>} */
  async #run(handler, options, stopped) {
    while (!stopped.aborted) {
      const [given, turn] = [this.#given, (this.#turn = new AbortController())];
      const signal = anySignal(stopped, turn.signal);
      const earliest = sleep(given ? 0 : CAMPAIGN_INTERVAL, stopped).catch(ignore);
      let held;
      try {
        held = await (given ? unlessAborted(given, signal) : this.#host.campaign({ ...options, signal }));
        await this.#lead(held, handler, options, signal);
      } catch (error) {
        if (!given && PERMANENT.includes(Object(error).code)) throw error;
        if (!given && !signal.aborted && !held?.signal.aborted) warn(`serve campaigns again: ${messageOf(error)}`);
      } finally {
        // The application keeps its own leadership when it stops the serving, but not after a failure or in a drain.
        const resigns = !given || !signal.aborted || this.#host.drain.signal.aborted;
        turn.abort();
        if (resigns) held?.release().catch(ignore);
      }
      if (!stopped.aborted && this.#given === given) this.#given = undefined;
      if (!this.#given) await earliest;
    }
  }

  /** @type {(held: Held, handler: Handler, options: ServeOptions, served: AbortSignal) => Promise<void>} */
  async #lead(held, handler, { onLead, work, concurrent }, served) {
    const [over, abandoned, { name, drain }] = [new AbortController(), new AbortController(), this.#host];
    const signal = this.#host.untilEnded(held, anySignal(served, over.signal));
    if (signal.aborted) return;
    const leadership = { fencingToken: held.fencingToken, signal, release: () => (over.abort(), held.release()) };
    const fail = (/** @type {unknown} */ error) => signal.aborted || (throwUncaught(error), over.abort());
    const run = (/** @type {ServeOptions["work"]} */ task) => drain.call(held, () => task?.(leadership)).catch(fail);
    const slow = after(SLOW_START, () =>
      warn(`calls to the leader of ${quoted(name)} wait until onLead has finished: pass long work as the option work`),
    );
    // A drain aborts `held.signal` too, but the member still leads.
    const isDeposed = () => held.signal.aborted && !drain.signal.aborted;
    let working;
    try {
      await unlessAborted(run(onLead), signal).finally(() => clearTimeout(slow));
      if (work && !signal.aborted) working = run(work);
      for await (const request of this.#host.requests(held, signal)) {
        if (signal.aborted) return void request.answer({ [LOST]: true }).catch(ignore);
        const compute = () => handler(request.data, leadership);
        const handle = () => interruptible(compute, { [LOST]: true }, signal, isDeposed);
        const answered = drain.call(held, () => answer(request, handle, abandoned.signal));
        if (!concurrent) await unlessAborted(answered, signal);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      if (working) {
        over.abort();
        await Promise.race([working, drain.idle(held)]);
      }
      if (drain.signal.aborted) await drain.idle(held);
      // A member that leaves needs no timer: its callers notice that by themselves.
      sleep(GRACE, this.#host.leaving).then(() => abandoned.abort(), ignore);
    }
  }
}

/**
 * Never rejects, because the caller may be gone.
 *
 * @type {(request: Message, handle: () => unknown, abandoned: AbortSignal) => Promise<void>}
 */
async function answer(request, handle, abandoned) {
  try {
    await request.answer(await unlessAborted(handle(), abandoned));
  } catch (error) {
    const { name = "Error", code } = Object(error);
    const thrown = { name: String(name), message: messageOf(error), ...(typeof code === "string" && { code }) };
    await request.answer(abandoned.aborted ? { [LOST]: true } : { [THROWN]: thrown }).catch(ignore);
  }
}

/** @type {(found: Found) => Found} Throws what the answer of a leader stands for, unless that is a result. */
export function resultOf(found) {
  const { [THROWN]: thrown, [LOST]: isLost } = Object(found.value);
  if (isLost) throw new PaxosError("Timeout", "the leader has stepped down; the request may have run");
  if (thrown) throw Object.assign(new Error(), thrown);
  return found;
}

/**
 * A node reports a lost leader as a timeout, which differs from the call's own only by being early.
 *
 * @param {(timeout: number) => Promise<Found>} ask Sends the request once, and gets the time that is left.
 * @param {{ timeout?: number, signal?: AbortSignal, retry?: boolean }} options
 */
export async function callLeader(ask, { timeout = Infinity, signal, retry }) {
  const end = performance.now() + timeout;
  for (let left = timeout; ; left = Math.max(end - performance.now(), 0)) {
    try {
      return resultOf(await ask(left));
    } catch (error) {
      const isEarly = !signal?.aborted && performance.now() < end - ROUNDING;
      if (!(error instanceof PaxosError && error.code === "Timeout" && isEarly)) throw error;
      if (!retry) throw Object.assign(error, { leaderLost: true });
      await sleep(ROUNDING, signal);
    }
  }
}
