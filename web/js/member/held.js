// Locks, offices and names that are held, and what becomes of them when their page is frozen.

import { Channel, once, randomHex } from "../browser/channel.js";
import { held, post } from "../browser/web_locks.js";
import { checkOnRead } from "../common/checked_signal.js";
import { decode } from "../common/decode.js";
import { DISPOSE } from "../common/dispose.js";
import { PaxosError, ignore, invalid } from "../common/errors.js";
import { warnOfOptions } from "../common/ignored.js";
import { read } from "../common/options.js";
import { unlessAborted } from "../common/waiting.js";
import { Iteration, retryOverloaded } from "./calls.js";
import { whileQuorum } from "./cleanup.js";
import { messages } from "./session.js";
import { cannotDetach, hasTtl, startClaim } from "./tenure.js";

const LOSSES = {
  suspended: "ownership lost: no contact with a quorum, so another node may take over",
  ended: "ownership lost: the session has ended",
  frozen: "ownership lost: the browser is freezing this page, so another tab may take over",
  stored: "ownership lost: the browser closed the lock database",
  expired: "ownership lost: the session was not renewed within its TTL",
  left: "this node has left, so ownership ends when the TTL runs out",
  detached: "detached: ownership ends when the TTL runs out, unless the session is renewed",
};

/** A holder's value up to this many bytes needs no admission, so that locks and elections work while storage is full. */
const SMALL = 1024;

/** The channel on which a frozen tab names the sessions that it has given up, and the beginning of the names of locks that say the same. */
const abandonedIn = (cluster) => `paxoskv/${cluster}/abandoned/`;

/** Names to other tabs the sessions of all that this tab has held or waited for, once their holders know of the loss. */
export function abandon(tab) {
  const [name, { core, incarnation }] = [abandonedIn(tab.plan.name), tab.node];
  const sessions = decode(core.openSessions()).map((number) => incarnation.replace(/\d+$/, number));
  for (const session of sessions.filter((id) => !tab.sessions.has(id))) {
    const ended = new AbortController();
    post(name + session, ended.signal);
    once(name, (channel) => channel.post(session));
    tab.inBackground(() => core.endSession(session)).then(() => ended.abort());
  }
}

/**
 * Ends the sessions that frozen tabs have given up. Such a tab has asked for that itself, but may have asked a seat of its own, and cannot ask
 * again. Tabs that come later find its locks.
 */
export function endAbandoned(tab) {
  const name = abandonedIn(tab.plan.name);
  const end = (session) => tab.inBackground((core) => core.endSession(String(session)));
  const channel = new Channel(name, end);
  tab.closed.then(() => channel.close());
  held(name).then((locks) => locks.forEach(({ rest }) => end(rest)));
}

/**
 * Waits until something is held; resolves to `undefined` where it was only tried, and another has it. `take` gets the time that is left, and
 * signals. A page that is frozen leaves the queue, since it could not use its turn, and is the last in it when it goes on. `show` gets a signal
 * for the time in the queue.
 */
export async function hold(tab, take, { timeout, signal, session, what, value }, lock, show) {
  const end = performance.now() + timeout;
  if (value.length > SMALL) await tab.admit([], value, async () => {}, { timeout, signal });
  for (;;) {
    if (tab.isFrozen) await tab.changes.until(() => !tab.isFrozen, signal);
    const over = new AbortController();
    const request = { lock, cancel: () => over.abort() };
    tab.lockRequests.add(request);
    show?.(over.signal);
    try {
      const attempt = (left) => tab.guard((stall) => take(left, signal, over.signal, stall));
      const owner = await retryOverloaded(tab, { timeout: end - performance.now(), signal }, attempt);
      if (!owner || !over.signal.aborted) return owner?.grant(what, session !== undefined);
      owner.lose("frozen");
    } catch (error) {
      if (error !== over.signal.reason) throw error;
    } finally {
      tab.lockRequests.delete(request);
      request.cancel();
    }
  }
}

/** A function for `hold`, which has the cluster grant something. See `startClaim` for the arguments. */
export function fromCluster(tab, tenure, prepare) {
  return async (timeout, ...signals) => {
    const holding = await startClaim(tab, tenure, prepare, timeout, signals);
    return holding && new Owner(tab, holding);
  };
}

/** The holding that a tagged `held.session` stands for, or `undefined` for any other session. */
export function holdingOf(tab, session) {
  if (typeof session !== "string" || !session.includes("#")) return undefined;
  for (const owner of tab.holdings) if (owner.lease === session && owner.holding) return owner.holding;
  throw new PaxosError("LeaseEnded", "this held.session was released, lost or detached, or belongs to another member");
}

/** Owns what is held, until that is released or lost. */
export class Owner {
  #tab;
  /** That of the WebAssembly, until its release begins. */
  #holding;
  #leave;
  /** Whether the holder has asked for its session, so that keys or messages may depend on its end. */
  #usesSession = false;
  #lost = new AbortController();
  #unwanted = new AbortController();
  #release;
  #isDetached = false;
  /** Names it in errors. */
  #what = "the request";
  /** Whether the tab left while it held this with a TTL. */
  #isLeftHeld = false;
  /** Whether it was granted with a TTL. It then stays held when the page is frozen or the tab leaves. */
  outlivesTab = false;

  /** A place in the queue of `queue.js` is given up by `leave`. That gets the holding back, where its session need not end first. */
  constructor(tab, holding, leave) {
    [this.#tab, this.#holding, this.#leave] = [tab, holding, leave];
    const session = (this.session = decode(holding.session()));
    /** What `held.session` shows. */
    this.lease = session;
    const useSession = () => ((this.#usesSession = true), this.lease);
    /** What callers get. */
    this.held = {
      fencingToken: holding.token(),
      signal: checkOnRead(this.#lost.signal, () => this.#holding?.isHeld() === false && this.lose("suspended")),
      get session() {
        return useSession();
      },
      messages: (options) => this.#messages(read("messages", options, "signal")),
      release: async (options) => {
        warnOfOptions("release", options);
        if (this.#isDetached) throw invalid("cannot release after a detach: use endSession");
        await this.confirmRelease();
      },
      [DISPOSE]: () => this.dispose(),
      detach: () => {
        if (!this.outlivesTab) throw cannotDetach();
        this.detach();
        this.check();
        if (!this.#isDetached) throw new PaxosError("LeaseEnded", "cannot detach after a release");
        return session;
      },
    };
    tab.holdings.add(this);
    tab.call(() => holding.lost(), this.#unwanted.signal).then((loss) => this.lose(loss), ignore);
  }

  /** Aborted once it is released, lost or detached. */
  get ended() {
    return this.#unwanted.signal;
  }

  get holding() {
    return this.#holding;
  }

  /** Called when the holder gets it, as opposed to a place in the queue. */
  grant(what, sharesSession) {
    this.#what = what;
    // Keys attached to `held.session` end with this, so it has to differ from the ID of a session that lives on.
    if (sharesSession) this.lease += `#${randomHex(8)}`;
    this.outlivesTab = hasTtl(this.session);
    // A release in the background would be lost if the tab left right afterwards.
    this.#usesSession ||= this.outlivesTab;
    return this;
  }

  /** Leaves it held without this tab, unless it is already lost or released. */
  detach() {
    if (this.#lost.signal.aborted || !this.#holding) return;
    this.#isDetached = true;
    this.#letGo("detached");
  }

  /** The signal is aborted because nothing here would notice a loss any more. */
  #letGo(why) {
    this.#isLeftHeld = why === "left";
    this.#holding.detach();
    [this.#holding, this.#release] = [undefined, Promise.resolve()];
    this.#unwanted.abort();
    this.#tab.holdings.delete(this);
    this.#lost.abort(new PaxosError("LeaseEnded", `${this.#what}: ${LOSSES[why]}`));
  }

  #messages({ signal }) {
    if (this.outlivesTab) throw invalid("a session with a TTL cannot receive messages");
    return this.receive((holding) => holding.messages(), signal);
  }

  /** The messages of a stream that `begin` opens on the holding. */
  receive(begin, signal) {
    this.#usesSession = true;
    if (!this.#holding) return new Iteration(async () => {});
    return messages(this.#tab, this.session, () => begin(this.#holding), signal);
  }

  /** Tells the holder, and only then releases it. */
  lose(loss) {
    if (!this.#holding) return;
    if (this.outlivesTab) {
      if (this.#tab.leaving.aborted) return this.#letGo("left");
      // Freezing also closes the lock database.
      if (this.#tab.isFrozen && ["frozen", "stored"].includes(loss)) return;
      if (loss === "suspended") loss = "expired";
    }
    this.#lost.abort(new PaxosError("LeaseEnded", `${this.#what}: ${LOSSES[loss]}`));
    this.release();
  }

  /** Throws if it was lost. */
  check() {
    if (!this.#isDetached) this.#lost.signal.throwIfAborted();
  }

  /** Releases it at the end of a scope, which must not wait for a quorum. */
  dispose() {
    return whileQuorum(this.#tab, this.#releaseForHolder());
  }

  /** A holder must not wait for storage space. The release itself goes on. */
  #releaseForHolder() {
    return this.#tab.guard((stall) => unlessAborted(this.release(), stall));
  }

  /** Like `dispose`, but waits for a quorum, and fails if the tab had already left it held. */
  async confirmRelease() {
    if (this.#isLeftHeld) await this.#tab.fail(this.#tab.leaving.reason);
    await this.#tab.withinDefault(this.#releaseForHolder());
  }

  /** Releases it; resolves when that is decided, or at once if it is lost. */
  async release() {
    this.#release ??= this.#end();
    await unlessAborted(this.#release, this.#lost.signal).catch((error) => {
      if (!this.#lost.signal.aborted) throw error;
    });
  }

  async #end() {
    const holding = this.#holding;
    this.#holding = undefined;
    this.#unwanted.abort();
    try {
      if (this.#leave && !this.#usesSession) return this.#leave(holding);
      await this.#tab.call(() => holding.release()).finally(this.#leave);
    } catch (error) {
      // A node that has left holds nothing, except with a TTL.
      if (this.outlivesTab) throw error;
      if (!this.#tab.node.hasEnded && !this.#tab.leaving.aborted && error.code !== "Closed") throw error;
    } finally {
      this.#tab.holdings.delete(this);
    }
  }
}
