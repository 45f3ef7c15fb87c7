import type { Disposes, EraseReport, Expiry, ListOptions, SlidingOptions } from "./types/cluster.js";
import type { LeaveOptions } from "./types/cluster.js";
import type { Resets } from "./types/reset.js";

export type { Expiry, LeaveOptions };

/** A key: any value without `undefined` in it; most are strings. */
export type Key = unknown;

/** Milliseconds. */
export type Milliseconds = number;

/** The value of a key, with the types of the other entry points. */
export interface Found<T = unknown> {
  value: T;
  /** The fencing token: higher for each new entry of the key. A swap does not change it. */
  generation: number;
  /** Present only for a mutable key. It increases with each swap. */
  revision?: number;
}

/** The result of a write to a mutable key. A swap that lost has the current value and version. */
export interface Revised<T = unknown> extends Found<T> {
  revision: number;
  won: boolean;
}

/** A key's version: `"G.R"`, or an object such as an earlier result. A missing `revision` counts as 0. */
export type Version = string | { readonly generation: number; readonly revision?: number | undefined };

/** A key's state: `vacant` is there, and true, where it has no value. */
export type State<T = unknown> = { generation: number; revision?: number; value?: T; vacant?: true };

/**
 * The reason of rejected promises. An aborted call is rejected with its signal's reason. All entry points export the
 * same class, but only this client's errors have `status` and `outcomeUnknown`.
 */
export class PaxosError extends Error {
  private constructor();
  readonly name: "PaxosError";
  /** The kind of the error, as `docs/reference/http.md` lists them. */
  readonly code: string;
  /** The status of HTTP; `undefined` where no node has answered. */
  readonly status: number | undefined;
  /** Whether the write may have taken effect, or may still do so. Repeating an `update` could then apply it twice. */
  readonly outcomeUnknown: boolean;
}

/** For all calls. */
export interface CallOptions {
  /** Cancels the call. A write may still take effect. */
  signal?: AbortSignal | undefined;
}

/** For calls with a time limit. */
export interface TimedOptions extends CallOptions {
  /** The time limit, within which the client retries where that is safe. Without it, each node gets 10 s. */
  timeout?: Milliseconds | undefined;
}

/** For calls about a key. */
export interface KeyOptions extends TimedOptions {
  /** The name space of the key. The one without a name unless set. */
  bucket?: string | undefined;
}

/** For `put`. Without these options a value stays for ever. */
export interface PutOptions extends KeyOptions {
  /** The key is vacant after this long. */
  expiresIn?: Milliseconds | undefined;
  /** The key is vacant once the current entry of this other key ends. */
  boundTo?: Key;
  /** The bucket of `boundTo`. Defaults to the unnamed bucket. */
  boundToBucket?: string | undefined;
  /**
   * The key is vacant at this moment, by the seats' clocks: a `Date`, or milliseconds since 1970, which are at least
   * 10¹². A write whose moment has passed rejects with `LeaseEnded`.
   */
  until?: Date | Milliseconds | undefined;
  /** Anyone may `erase` the entry. */
  erasable?: boolean | undefined;
  /** The key is vacant once this session has ended: that of a lock, for example. */
  session?: string | undefined;
  /** Allows `swap`, `set`, `update` and `erase`. */
  mutable?: boolean | undefined;
}

/** `PutOptions` that also accept a `Session`. */
export type WriteOptions = Omit<PutOptions, "session"> & { session?: Session | string | undefined };

/** `WriteOptions` that also accept a duration as text. */
export interface EntryOptions extends Omit<WriteOptions, "expiresIn"> {
  /** The key is vacant after this long: milliseconds, or text such as `"10s"`. */
  expiresIn?: Milliseconds | `${number}${"ms" | "s" | "m" | "h" | "d"}` | undefined;
}

/** For `get`. */
export interface GetOptions extends KeyOptions {
  /** Waits for a value: for this long, or with `true` until the `timeout`, which rejects. */
  wait?: Milliseconds | boolean | undefined;
  /** Reads only what one node has learned, which may be stale. */
  local?: boolean | undefined;
}

/** For `watch` and `watchPrefix`. */
export interface WatchOptions extends CallOptions {
  bucket?: string | undefined;
  /** Called when the node loses its quorum or none is reachable, and when that ends. Defaults to a console warning. */
  onQuorum?: ((hasQuorum: boolean) => void) | undefined;
}

/** For `erase`. */
export interface EraseOptions extends KeyOptions {
  /** Erases only this version. Of several such calls, only one resolves to `true`. */
  ifVersion?: Version;
}

/** For `lock` and `campaign`. */
export interface HoldOptions extends CallOptions {
  /**
   * How long the claim lasts after each renewal. Defaults to 10 s, and must be from 1 s to 24 hours. The timers
   * of a hidden page can be a second late, so it needs several seconds.
   */
  ttl?: Milliseconds | undefined;
  /**
   * Holds the claim through this session instead of a new one with `ttl`. If the call is aborted, or rejects with
   * `outcomeUnknown`, the client that opened the session withdraws the request in the background. Only closing the
   * session is certain. Processes that share a session must not request the same claim through it.
   */
  session?: Session | string | undefined;
  /** How long to wait before rejecting with `Taken`. Defaults to one hour, unless `timeout` is given. */
  wait?: Milliseconds | undefined;
  /** How long to wait before rejecting with `Timeout`. */
  timeout?: Milliseconds | undefined;
  /** Ends the holder's session and takes over. The holder notices at its next renewal. Needs an unrestricted pass. */
  steal?: boolean | undefined;
}

/** For `lock`. */
export interface LockOptions extends HoldOptions {
  /** A name, for people who look who holds the lock. */
  by?: string | undefined;
  /** Defaults to `"exclusive"`. */
  mode?: "exclusive" | "shared" | undefined;
  /** Lets up to this many hold the lock at once, in order of arrival. Excludes `steal` and `mode: "shared"`. */
  limit?: number | undefined;
  /** Calls the task with `null` instead of waiting. */
  ifAvailable?: boolean | undefined;
}

/** A lock, until it is released or lost. */
export interface Held {
  /** Higher for each holder. What the lock protects should refuse lower tokens than it has seen. */
  readonly fencingToken: number;
  /** Aborted when the lock is lost, and by `leave({ drain })` while it is still held. */
  readonly signal: AbortSignal;
  /** The `id` of its session. */
  readonly session: string;
}

/** A lock or a leadership, with the means to end it. */
export interface Holding extends Held, Disposes {
  /** Releases it. A session that was opened for it ends too. */
  release(): Promise<void>;
  /** Leaves it held, and returns the ID of its session, which the caller must then renew. Do not use `signal` again. */
  detach(): string;
}

/** A lock that is held. */
export interface HeldLock extends Holding {
  readonly name: string;
  readonly mode: "exclusive" | "shared";
}

/** A session with a TTL, which this client renews until it is closed, detached or lost. */
export interface Session extends Disposes {
  readonly id: string;
  /** How long the session lasts after each renewal. */
  readonly ttl: Milliseconds;
  /**
   * Aborted when the session is closed, detached or found to have ended, and at the latest a TTL after the last
   * successful renewal was sent. Renewals then stop, but `resumeSession` works until the cluster has ended it.
   */
  readonly signal: AbortSignal;
  /** `ended` once `signal` is aborted. */
  readonly state: "active" | "ended";
  /** Resolves when `signal` is aborted. */
  readonly ended: Promise<void>;
  /** Ends the session, which releases its keys, locks and leaderships. */
  close(): Promise<void>;
  /** Stops renewing the session without ending it, and returns its `id`. */
  detach(): string;
  /** Its `id`. */
  toString(): string;
  /** Its `id`. */
  toJSON(): string;
}

/** A named election. */
export interface Election<T = unknown> {
  /** Waits until elected. `signal` cancels the wait, not the leadership. */
  campaign(value: T, options?: HoldOptions): Promise<Holding>;
  /** The leader's value, with its fencing token as the generation. */
  leader(options?: TimedOptions): Promise<Found<T> | undefined>;
  /** Releases the leadership that this object has won, if any. */
  resign(): Promise<void>;
}

/** A client of a cluster. */
export interface Client extends Disposes {
  /** Associates a key with a value, once: a later put gets the value that was chosen. `won`: whether that is this one. */
  put<T>(key: Key, value: T, options?: EntryOptions): Promise<Found<T> & { won: boolean }>;
  /** Creates a mutable key or overwrites its value. It cannot change the `session` or `until` of an existing key. */
  set<T>(key: Key, value: T, options?: EntryOptions & SlidingOptions): Promise<Revised<T>>;
  /**
   * Replaces a mutable key's value if it still has `version`. Resolves to `undefined` if the key is vacant, and rejects
   * with `WriteOnce` if it is not mutable. If the response is lost, it retries and learns the true result.
   */
  swap<T>(key: Key, version: Version, value: T, options?: KeyOptions & SlidingOptions): Promise<Revised<T> | undefined>;
  /**
   * Reads the key, calls `change` and swaps the result in, until a swap wins or a given `timeout` has passed. A vacant
   * key is created, with the leases. `change` may run several times, but at most one result takes effect. It must
   * return the new value: `undefined` is refused.
   */
  update<T>(
    key: Key,
    change: (old: T | undefined) => T | PromiseLike<T>,
    options?: Omit<EntryOptions, "erasable" | "mutable"> & SlidingOptions & {
      /** With `false`, `change` starts from a quorum's value instead of the node's own, which costs a round trip. */
      guess?: boolean;
    },
  ): Promise<Revised<T>>;
  /** The value of a key, if it has one. With `wait`, waits for it for so long. */
  get<T = unknown>(key: Key, options?: GetOptions): Promise<Found<T> | undefined>;
  /** Erases an erasable or mutable key. Resolves to `false` if it is vacant or does not have `ifVersion`. */
  erase(key: Key, options?: EraseOptions): Promise<boolean>;
  /** Erases the string keys with a non-empty prefix, one by one. A report of over 4 MiB is `truncated`. */
  erasePrefix(prefix: string, options?: KeyOptions): Promise<EraseReport & { truncated?: true }>;
  /** A key's deadline and TTL, or `undefined` if it is vacant. */
  expiry(key: Key, options?: KeyOptions): Promise<Expiry | undefined>;
  /** The text keys that begin with `prefix`, or all keys. Text sorts by length first. */
  keys<T = unknown>(
    prefix?: string,
    options?: KeyOptions & ListOptions,
  ): AsyncGenerator<Found<T> & { key: Key; owner?: string }, void>;
  /** The states of a key, now and as they change. Connects again when the connection breaks. */
  watch<T = unknown>(key: Key, options?: WatchOptions & { from?: number | undefined }): AsyncGenerator<State<T>, never>;
  /** Waits for a quorum, then yields the states and changes of the keys that begin with `prefix`. */
  watchPrefix<T = unknown>(
    prefix?: string,
    options?: WatchOptions & Resets,
  ): AsyncGenerator<State<T> & { key: Key }, never>;
  /** Calls `task` while this page holds the lock of that name. Rejected with `LeaseEnded` where the lock was lost before it was done. */
  lock<R>(name: string, task: (held: HeldLock) => R | PromiseLike<R>): Promise<R>;
  lock<R>(
    name: string,
    options: LockOptions & { ifAvailable?: false | undefined },
    task: (held: HeldLock) => R | PromiseLike<R>,
  ): Promise<R>;
  lock<R>(
    name: string,
    options: LockOptions,
    task: (held: HeldLock | null) => R | PromiseLike<R>,
  ): Promise<R>;
  /** The election of that name. */
  election<T = unknown>(name: string): Election<T>;
  /** Opens a session for keys, locks and leaderships. */
  openSession(options?: TimedOptions & Pick<HoldOptions, "ttl">): Promise<Session>;
  /** Renews a session now and in the background. Rejects with `LeaseEnded` if it has ended. */
  resumeSession(session: Session | string, options?: TimedOptions): Promise<Session>;
  /** Renews a session once and resolves to its TTL, which counts from this call's start. Rejects like `resumeSession`. */
  renewSession(session: Session | string, options?: TimedOptions): Promise<Milliseconds>;
  /**
   * Ends a session, unless it has already ended. A member's session without a TTL needs an unrestricted pass, and is
   * left alone if it holds nothing.
   */
  endSession(session: Session | string, options?: TimedOptions): Promise<void>;
  /** The state of the cluster, as the node sees it. */
  status(options?: TimedOptions): Promise<{
    cluster: string;
    cluster_size: number;
    quorum: boolean;
    epoch: number;
    seats: { seat: number; state: "self" | "connected" | "lost" | "empty" | "waiting" }[];
    observers: number;
    store_bytes?: number;
    quota_bytes?: number;
  }>;
  /** Ends calls, watches and renewals. Releases locks and leaderships, except those with a `ttl` or `session`. */
  leave(options?: LeaveOptions): Promise<void>;
  leave(): Promise<void>;
}

/** For `connect`. */
export interface ConnectOptions {
  pass?: string | undefined;
  /**
   * With `false`, keys are converted to JSON instead of being encoded as in the other entry points, so that a `Date`
   * names the same key as its text. It does not affect values.
   */
  typed?: boolean | undefined;
  /** Makes open watches throw `Closed` after `leave()`, so that the code after their loops does not run. */
  throwOnLeave?: boolean | undefined;
  /**
   * The `timeout` of calls that name none. `timeout: Infinity` lifts it. It does not apply to watches, or to waiting
   * for a lock, a leadership or a value.
   */
  defaultTimeout?: Milliseconds | undefined;
}

/**
 * Creates a client for a node's address, such as `http://127.0.0.1:7401`, or for several nodes of one cluster, between
 * which it fails over. A page's origin must be in the nodes' `--allow-origin`. A cluster with a secret requires a pass
 * (access token), which `paxoskv ticket --for 30d` prints.
 */
export function connect(address: string | readonly string[], options?: ConnectOptions): Client;
