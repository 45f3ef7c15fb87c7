import type { CallOptions, Chosen, Election, Found, Held, Iteration, Message, Milliseconds, PaxosError, State } from "./paxoskv.js";
import type { Revised, Version } from "./paxoskv.js";

export type { CallOptions, Chosen, Election, Found, Held, Iteration, Message, Milliseconds, Revised, State, Version };
export { PaxosError } from "./paxoskv.js";

/** A key: a string, a number, a `Date`, bytes, or an array of such. */
export type Key = IDBValidKey;

/** A tab, or the `id` of its session. */
export type SessionLike = string | { readonly id: string };

/** For `put`. Without these options a value stays for ever. */
export interface PutOptions extends CallOptions {
  /** The key is vacant once this tab has gone; `cluster.session` may be passed as it is. */
  session?: SessionLike | Promise<SessionLike> | undefined;
  /** The key is vacant after so many milliseconds. */
  expiresIn?: Milliseconds | undefined;
  /** Anyone may `erase` the entry. */
  erasable?: boolean | undefined;
  /** The value can change, and the entry is erasable. `Unsupported` while a tab of a release without swaps is open. */
  mutable?: boolean | undefined;
}

/** For `get`. */
export interface GetOptions extends CallOptions {
  /** Where the key has no value, wait until it has one. */
  wait?: boolean | undefined;
}

/** For `lock`, as in `paxoskv`. */
export interface LockOptions extends CallOptions {
  mode?: "exclusive" | "shared" | undefined;
  ifAvailable?: boolean | undefined;
  steal?: boolean | undefined;
  /** Who takes it. */
  by?: string | undefined;
}

/**
 * The tabs of this browser that have joined under one name. What is here does the same as in `paxoskv`, among the tabs and workers of
 * one origin. Values are whatever `structuredClone` takes.
 */
export interface Cluster {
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
  erase(key: Key, options?: CallOptions & { ifVersion?: Version }): Promise<boolean>;
  /** Replaces the value of a mutable key if it has `version`. Resolves to `undefined` if the key is vacant. */
  swap<T>(key: Key, version: Version, value: T, options?: CallOptions): Promise<Revised<T> | undefined>;
  /** Creates a mutable key, or overwrites its value. It cannot change the leases of an existing entry. */
  set<T>(key: Key, value: T, options?: Omit<PutOptions, "erasable" | "mutable">): Promise<Revised<T>>;
  /** Reads a key, applies `change` and swaps the result in, until a swap wins. Creates a vacant key. */
  update<T>(key: Key, change: (value: T | undefined) => T | PromiseLike<T>, options?: CallOptions): Promise<Revised<T>>;
  /** The states of a key, now and as they change. */
  watch<T = unknown>(key: Key, options?: CallOptions): Iteration<State<T>>;

  /**
   * Calls `task` while this tab holds the lock of that name. A tab that hangs for a minute while others wait loses it, and so does one
   * that is closed, crashes or is left. Tokens begin anew when the site's data are deleted.
   */
  lock<R>(name: string, task: (held: Held) => R | PromiseLike<R>): Promise<R>;
  lock<R>(
    name: string,
    options: LockOptions & { ifAvailable: true },
    task: (held: Held | null) => R | PromiseLike<R>,
  ): Promise<R>;
  lock<R>(name: string, options: LockOptions | undefined, task: (held: Held) => R | PromiseLike<R>): Promise<R>;
  /** The election of that name. Its calls take a `signal`, and no `timeout`, `ttl` or `session`. */
  election<T = unknown>(name: string): Election<T>;

  /** Sends a message to a tab. Rejected with `LeaseEnded` where that is gone. */
  send(to: SessionLike, message: unknown, options?: CallOptions): Promise<void>;
  /** Like `send`, and resolves to the answer: for that it waits until the other tab answers or is gone. */
  call<A = unknown>(to: SessionLike, request: unknown, options?: CallOptions): Promise<A>;
  /** The messages to this tab. */
  messages<T = unknown>(options?: CallOptions): Iteration<Message<T>>;

  /** Leaves: what this tab holds is free. A page that is left does this by itself. */
  leave(): Promise<void>;
}

/** Joins the tabs of this browser that go by that name. */
export function join(name: string, options?: CallOptions & { transport?: "tabs" | undefined }): Promise<Cluster>;
