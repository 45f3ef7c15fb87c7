import type { Election as FullElection, PaxosError, State } from "./paxoskv.js";
import type { CallOptions, Chosen, Found, Held, Iteration, Message, Milliseconds } from "./paxoskv.js";
import type { Disposes, HeldLock, LeaveOptions, QuorumOptions, Revised, TimedOptions, Version } from "./paxoskv.js";
import type { Handler, JoinOptions as FullOptions, Presence, ServeOptions } from "./paxoskv.js";
import type { DatabaseKey } from "./types/globals.js";

export type { CallOptions, Chosen, Found, Held, Iteration, Message, Milliseconds, Revised, State, Version };
export type { HeldLock, LeaveOptions, QuorumOptions, TimedOptions };
export type { Handler, LeaderCallOptions, Leading, ListedMember, Member, Presence, ServeOptions } from "./paxoskv.js";
export { PaxosError } from "./paxoskv.js";

/** A key: a string, a number, a `Date`, bytes, or an array of such. */
export type Key = DatabaseKey;

/** A tab's session, its `id`, or `held.session`. */
export type SessionLike = string | { readonly id: string };

/** For `put`. Without these options a value stays for ever. */
export interface PutOptions extends TimedOptions {
  /** The key is vacant once this session has ended; `cluster.session` may be passed as it is. */
  session?: SessionLike | Promise<SessionLike> | undefined;
  /** The key is vacant after so many milliseconds. */
  expiresIn?: Milliseconds | undefined;
  /** Anyone may `erase` the entry. */
  erasable?: boolean | undefined;
  /** The value can change, and the entry is erasable. */
  mutable?: boolean | undefined;
}

/** For `get`. */
export interface GetOptions extends TimedOptions {
  /** Where the key has no value, wait until it has one. */
  wait?: boolean | undefined;
}

/** For `lock`, as in `paxoskv`. */
export interface LockOptions extends TimedOptions {
  mode?: "exclusive" | "shared" | undefined;
  ifAvailable?: boolean | undefined;
  steal?: boolean | undefined;
  /** Who takes it. It is stored in the lock's record, for the browser's developer tools. */
  by?: string | undefined;
}

/** For `campaign`. */
export interface CampaignOptions extends TimedOptions {
  /** Depose the leader, and go ahead of other candidates. */
  steal?: boolean | undefined;
}

/** One leader at a time, whose value all tabs can see. */
export interface Election<T = unknown> extends Omit<FullElection<T>, "campaign" | "serve"> {
  /** Waits until elected. `signal` and `timeout` end the waiting, not the leadership. */
  campaign(value: T, options?: CampaignOptions): Promise<Held>;
  /** Campaigns, and answers calls while this tab leads, as in `paxoskv`. Returns the function that stops it. */
  serve<R = unknown>(handler: Handler<R>, options?: Omit<ServeOptions<T>, "ttl">): () => void;
}

/**
 * The tabs of this browser that have joined under one name. What is here does the same as in `paxoskv`, among the tabs and workers of
 * one origin. Values are whatever `structuredClone` takes, also behind reactive proxies.
 */
export interface Cluster extends Disposes {
  readonly name: string;
  /** Resolves, and is never rejected, when this tab has left, with the reason. */
  readonly closed: Promise<PaxosError>;
  /** This tab, for `session` in `put` and for messages to it. It lasts until the tab leaves. */
  readonly session: Promise<{ readonly id: string }>;

  /** Associates a key with a value, once: a later put gets the value that is there. */
  put<T>(key: Key, value: T, options?: PutOptions): Promise<Chosen<T>>;
  /** The value of a key, if any. */
  get<T = unknown>(key: Key, options?: GetOptions): Promise<Found<T> | undefined>;
  /** Ends the entry of a key, if it was put as `erasable`; false where it has none. */
  erase(key: Key, options?: TimedOptions & { ifVersion?: Version }): Promise<boolean>;
  /** Replaces the value of a mutable key if it has `version`. Resolves to `undefined` if the key is vacant. */
  swap<T>(key: Key, version: Version, value: T, options?: TimedOptions): Promise<Revised<T> | undefined>;
  /** Creates a mutable key, or overwrites its value. It cannot change the leases of an existing entry. */
  set<T>(key: Key, value: T, options?: Omit<PutOptions, "erasable" | "mutable">): Promise<Revised<T>>;
  /** Reads a key, applies `change` and swaps the result in, until a swap wins. The leases are for a new key. */
  update<T>(
    key: Key,
    change: (value: T | undefined) => T | PromiseLike<T>,
    options?: Omit<PutOptions, "erasable" | "mutable">,
  ): Promise<Revised<T>>;
  /** The states of a key, now and as they change. */
  watch<T = unknown>(key: Key, options?: QuorumOptions): Iteration<State<T>>;

  /**
   * Calls `task` while this tab holds the lock of that name. A tab that hangs for a minute while others wait loses it, and so does one
   * that is frozen, closed, crashes or navigates away. Tokens restart when the site's data is deleted.
   */
  lock<R>(name: string, task: (held: HeldLock) => R | PromiseLike<R>): Promise<R>;
  lock<R>(
    name: string,
    options: (LockOptions & { ifAvailable?: false | undefined }) | undefined,
    task: (held: HeldLock) => R | PromiseLike<R>,
  ): Promise<R>;
  lock<R>(
    name: string,
    options: LockOptions | undefined,
    task: (held: HeldLock | null) => R | PromiseLike<R>,
  ): Promise<R>;
  /** The election of that name. */
  election<T = unknown>(name: string): Election<T>;

  /** Sends a message to a tab. Rejected with `LeaseEnded` where that is gone. */
  send(to: SessionLike, message: unknown, options?: TimedOptions): Promise<void>;
  /** Like `send`, and resolves to the answer: for that it waits until the other tab answers or is gone. */
  call<A = unknown>(to: SessionLike, request: unknown, options?: TimedOptions): Promise<A>;
  /** The messages to this tab. Each reaches one loop: for several readers, use `"paxoskv/messages"`. */
  messages<T = unknown>(options?: CallOptions): Iteration<Message<T>>;

  /** Leaves: what this tab holds is free. A page that is left does this by itself. */
  leave(options?: LeaveOptions): Promise<void>;
  leave(): Promise<void>;
}

/** What `join` returns. */
export interface TabCluster extends Cluster {
  /** The tabs that have set a value. */
  readonly presence: Presence;
  /**
   * Sends a message to every other member that is registered: by `presence.set`, or shortly after it first calls
   * `messages`. Resolves to the number that confirmed it within `timeout`, which is 5 s unless set. It
   * delivers as `send` does: at most once, and in any order unless each call is awaited.
   *
   * A frozen member is not counted, but has the message when it wakes, unless its mailbox is full.
   * A page in the back-forward cache is no member, and never gets it.
   */
  broadcast(value: unknown, options?: TimedOptions): Promise<number>;
}

/** Joins the tabs of this browser that go by that name. With `throwOnLeave`, `leave()` fails open loops. */
export function join(
  name: string,
  options?: TimedOptions &
    Pick<FullOptions, "throwOnLeave" | "rejoin" | "onCleared" | "defaultTimeout"> & { transport?: "tabs" | undefined },
): Promise<TabCluster>;
