/** A key: most are strings. */
export type Key = unknown;

/** Milliseconds. */
export type Milliseconds = number;

/** The value of a key. Values are whatever JSON carries; anything else is `{ $cbor: "…" }`, with its bytes in hexadecimal. */
export interface Found<T = unknown> {
  value: T;
  /** The fencing token: higher for each new value of the key. */
  generation: number;
}

/** A key's state: `vacant` is there, and true, where it has no value. */
export type State<T = unknown> = { generation: number; value?: T; vacant?: true };

/** The reason of rejected promises. An aborted call is rejected with its signal's reason. */
export class PaxosError extends Error {
  private constructor();
  readonly name: "PaxosError";
  /** The kind of the error, as `docs/reference/http.md` lists them. */
  readonly code: string;
  /** The status of HTTP; `undefined` where no node has answered. */
  readonly status: number | undefined;
}

/** For all calls. */
export interface CallOptions {
  /** Cancels the call. A put may have happened all the same. */
  signal?: AbortSignal | undefined;
}

/** For calls about a key. */
export interface KeyOptions extends CallOptions {
  /** The name space of the key. The one without a name unless set. */
  bucket?: string | undefined;
  /** The time for the call. 10 s unless set. */
  timeout?: Milliseconds | undefined;
}

/** For `put`. Without these options a value stays for ever. */
export interface PutOptions extends KeyOptions {
  /** The key is vacant after so long. */
  until?: Milliseconds | undefined;
  /** Anyone may `erase` the entry. */
  erasable?: boolean | undefined;
  /** The key is vacant once this session has ended: that of a lock, for example. */
  session?: string | undefined;
}

/** For `lock`. */
export interface LockOptions extends CallOptions {
  /**
   * The lock is lost when the node has heard nothing of this page for so long. 10 s unless set, 1 s to 1 hour. Browsers let hidden
   * pages run once a minute only, so those need more.
   */
  ttl?: Milliseconds | undefined;
  /** How long to wait for the lock. One hour unless set. */
  wait?: Milliseconds | undefined;
  /** A name, for people who look who holds the lock. */
  by?: string | undefined;
}

/** A lock, until it is released or lost. */
export interface Held {
  /** Higher for each holder. What the lock protects should refuse lower tokens than it has seen. */
  readonly fencingToken: number;
  /** Aborted when the lock is lost. */
  readonly signal: AbortSignal;
  /** The `id` of its session. */
  readonly session: string;
}

/** A cluster, by way of one of its nodes. */
export interface Client {
  /** Associates a key with a value, once: a later put gets the value that was chosen. `won`: whether that is this one. */
  put<T>(key: Key, value: T, options?: PutOptions): Promise<Found<T> & { won: boolean }>;
  /** The value of a key, if it has one. With `wait`, waits for it for so long. */
  get<T = unknown>(key: Key, options?: KeyOptions & { wait?: Milliseconds }): Promise<Found<T> | undefined>;
  /** Makes a key vacant that was put as `erasable`; false where it has no value. */
  erase(key: Key, options?: KeyOptions): Promise<boolean>;
  /** The text keys that begin with `prefix`, or all keys. */
  keys<T = unknown>(
    prefix?: string,
    options?: CallOptions & { bucket?: string },
  ): AsyncGenerator<Found<T> & { key: Key; owner?: string }, void>;
  /** The states of a key, now and as they change. Connects again when the connection breaks. */
  watch<T = unknown>(key: Key, options?: CallOptions & { bucket?: string }): AsyncGenerator<State<T>, never>;
  /** The states of all keys that begin with `prefix`. */
  watchPrefix<T = unknown>(
    prefix?: string,
    options?: CallOptions & { bucket?: string },
  ): AsyncGenerator<State<T> & { key: Key }, never>;
  /** Calls `task` while this page holds the lock of that name. Rejected with `LeaseEnded` where the lock was lost before it was done. */
  lock<R>(name: string, task: (held: Held) => R | PromiseLike<R>): Promise<R>;
  lock<R>(name: string, options: LockOptions, task: (held: Held) => R | PromiseLike<R>): Promise<R>;
  /** The state of the cluster, as the node sees it. */
  status(options?: CallOptions): Promise<{
    cluster: string;
    cluster_size: number;
    quorum: boolean;
    epoch: number;
    seats: { seat: number; state: "self" | "connected" | "lost" | "empty" | "waiting" }[];
    observers: number;
  }>;
}

/**
 * A client of the node at that address, like `http://127.0.0.1:7401`. The node must have been started with `--allow-origin` and the
 * page's origin. A cluster with a secret wants a pass: `paxoskv ticket --read-only --prefix config/ --for 30d` prints one.
 */
export function connect(address: string, options?: { pass?: string | undefined }): Client;
