import type { ErrorCode } from "./errors.js";
import type { Presence } from "./presence.js";
import type { Resets } from "./reset.js";
import type { Handler, LeaderCallOptions, ServeOptions } from "./serve.js";
import type { SeatRelease, Status } from "./status.js";

export type { ErrorCode };
export type { ListedMember, Member, Presence } from "./presence.js";
export type { Handler, LeaderCallOptions, Leading, ServeOptions } from "./serve.js";
export type { SeatRelease, SeatState, SeatStatus, Status } from "./status.js";

/** A key: any value that can be put, without `undefined` in it; most are strings. */
export type Key = unknown;

/** Milliseconds. `Infinity` is the same as leaving it out, except that it lifts a `defaultTimeout`. */
export type Milliseconds = number;

/** A session, or the `id` of one, of any node. */
export type SessionLike = Session | string;

/** A key's version: `"G.R"`, or an object such as an earlier result. A missing `revision` counts as 0. */
export type Version = string | { readonly generation: number; readonly revision?: number | undefined };

/** Works with `await using`. Empty unless the compiler's `lib` has `Symbol.asyncDispose`. */
export type Disposes = SymbolConstructor extends { readonly asyncDispose: infer Dispose extends symbol }
  ? Record<Dispose, () => Promise<void>>
  : {};

/**
 * The reason of this package's rejected promises, with two exceptions: an aborted call is rejected with its signal's reason,
 * and `lock`, `update` and `election.call` with an error that the application's function threw.
 */
export class PaxosError extends Error {
  private constructor();
  readonly name: "PaxosError";
  /** The kind of the error, for programs. */
  readonly code: ErrorCode;
  /** Only from a client that has joined with a pass: see `paxoskv/http`, which also has further codes. */
  readonly status?: number | undefined;
  /** Only from such a client. A member's write may have taken effect although this is absent. */
  readonly outcomeUnknown?: boolean;
  /** Set on a `Timeout` of `election.call` if the leader went away before it answered. The request may have run. */
  readonly leaderLost?: boolean;
  /** Set on a `Storage` error if the member has left because the site's data was cleared. */
  readonly dataCleared?: boolean;
}

/** For calls that take time. */
export interface CallOptions {
  /**
   * Cancels the call: the promise is rejected with the signal's `reason`, and the node stops trying. A put may have happened
   * all the same.
   */
  signal?: AbortSignal | undefined;
}

/** For calls that wait for a quorum. Without a timeout or a `defaultTimeout` they wait as long as it takes. */
export interface TimedOptions extends CallOptions {
  /** The time for the whole call, with all its steps. When it is over, the call is rejected with `NoQuorum` or `Timeout`. */
  timeout?: Milliseconds | undefined;
}

/** For calls about a key. */
export interface KeyOptions extends TimedOptions {
  /** The name space of the key; up to 255 bytes, not beginning with `$`. The one without a name unless set. */
  bucket?: string | undefined;
}

/**
 * For `put`. Without these options a value stays for ever. An entry can have several leases; the first one that ends makes the
 * key vacant.
 */
export interface PutOptions extends KeyOptions {
  /** The key is vacant once this session has ended; `cluster.session` may be passed as it is. */
  session?: SessionLike | Promise<SessionLike> | undefined;
  /**
   * The key is vacant once the clocks of a quorum of seats are past that moment: a `Date`, or milliseconds since 1970,
   * which are at least 10¹². For a duration use `expiresIn`. A write whose moment has passed rejects with `LeaseEnded`.
   */
  until?: Date | Milliseconds | undefined;
  /** The key is vacant after so many milliseconds, by the clocks of the seats: this machine's may be wrong. */
  expiresIn?: Milliseconds | undefined;
  /** Anyone may `erase` the entry. */
  erasable?: boolean | undefined;
  /** The value can change through `swap`, `set` and `update`. A mutable entry is always erasable. */
  mutable?: boolean | undefined;
  /** The key is vacant once the entry that this key has now is over. Rejected with `LeaseEnded` where it has none. */
  boundTo?: Key;
  /** The bucket of the key in `boundTo`, if it is not the one without a name. */
  boundToBucket?: string | undefined;
}

/** For `set` and `update`. The leases apply when the call creates the key. */
export type SetOptions = Omit<PutOptions, "erasable" | "mutable">;

/** For `set`, `swap` and `update`. */
export interface SlidingOptions {
  /**
   * The key expires unless it is written again with `ttl` within this time, from 1 second to 24 hours. It cannot be
   * combined with another lease, or be added to an existing key.
   */
  ttl?: Milliseconds | undefined;
  /** Lets `ttl` replace the key's TTL. Without it, a different one is refused with `InvalidArgument`. */
  changeTtl?: boolean | undefined;
}

/** The time limits of an entry. */
export interface Expiry {
  /** Its earliest deadline, in milliseconds since 1970 by the seats' clocks. */
  deadline?: number;
  /** How long it or its session lasts after each renewal, which is not the time that remains. */
  ttl?: Milliseconds;
}

/** The result of `erasePrefix`, in the order of a listing. */
export interface EraseReport {
  erased: string[];
  /** The keys that are neither erasable nor mutable. */
  permanent: string[];
}

/** For `erase`. */
export interface EraseOptions extends KeyOptions {
  /**
   * Erase only this version. Of all erases and swaps of one version, at most one wins. `undefined` is refused, so that
   * the result of a `get` that found nothing cannot make the erase unconditional.
   */
  ifVersion?: Version;
}

/** For `openSession`. */
export interface SessionOptions extends TimedOptions {
  /**
   * The cluster keeps the session for this long after each renewal, even if this tab is busy, frozen, disconnected or
   * closed. From 1 second to 24 hours. The tab renews it three times per TTL. It cannot receive messages.
   */
  ttl?: Milliseconds | undefined;
}

/**
 * For `lock`, `campaign` and `register`. With `ttl`, they open a TTL session that ends on release. A leader with a TTL
 * answers `election.call` only through `serve`, and one that shares a session without a TTL cannot answer it.
 */
export interface HoldOptions extends SessionOptions {
  /**
   * Hold it through a session that this member has opened or resumed; not together with `ttl`. A release keeps the
   * session, but stealing the lock ends it.
   */
  session?: Session | Promise<Session> | undefined;
}

/** For `get`. */
export interface GetOptions extends KeyOptions {
  /** Only what one seat has learned, without asking others. An absent key may have a value all the same. */
  local?: boolean | undefined;
  /** Where the key has no value, wait until it has one. */
  wait?: boolean | undefined;
}

/** For `replace`. */
export interface ReplaceOptions extends TimedOptions {
  /** The seat that a spare waits for (`--spare`, or the option `spare`). The spare gets the seat of the lost store. */
  with?: number | undefined;
}

/** For `campaign`. */
export interface CampaignOptions extends HoldOptions {
  /**
   * Depose the leader by ending its session, and go ahead of other candidates. Its `signal` may be aborted only after
   * this call has resolved, so protect its work with the fencing token.
   */
  steal?: boolean | undefined;
}

/** For `watch`, `watchPrefix` and `observe`. */
export interface QuorumOptions extends CallOptions {
  /**
   * Called with `false` after a second without a quorum, when the last state may be stale, and with `true` once the
   * quorum is back. The watch continues. Without this option the console gets a warning.
   */
  onQuorum?: ((hasQuorum: boolean) => void) | undefined;
}

/** For `watch`. */
export interface WatchOptions extends QuorumOptions {
  /** The bucket of the key. */
  bucket?: string | undefined;
  /** Only states of that generation and later ones. */
  from?: number | undefined;
}

/** For `keys` and `watchPrefix`. */
export interface PrefixOptions extends CallOptions {
  /** The bucket of the keys. */
  bucket?: string | undefined;
}

/** The value of a key. */
export interface Found<T = unknown> {
  value: T;
  /** The fencing token: higher for each new owner of the key. */
  generation: number;
  /** Increases with each swap, starting at 0. Only mutable entries have it. */
  revision?: number;
}

/** The result of a put: the value that the key has, of this put or of another one. */
export interface Chosen<T = unknown> extends Found<T> {
  /** Whether the value is this put's own. */
  won: boolean;
}

/** The result of a write to a mutable key. A swap that lost has the current value and version. */
export interface Revised<T = unknown> extends Chosen<T> {
  revision: number;
}

/** A key's state, as a watch reports it. `generation` is that of the value, or of the next one. */
export type State<T = unknown> =
  | { generation: number; vacant: false; value: T; revision?: number }
  | { generation: number; vacant: true; value?: undefined; revision?: undefined };

/** The state of one of several keys. */
export type KeyState<T = unknown> = State<T> & { key: Key };

/** A key in a listing. */
export interface Listed<T = unknown> extends Found<T> {
  key: Key;
  /** The `id` of the session that it is bound to, if any. */
  owner: string | undefined;
}

/**
 * An iterable for `for await`, which can be iterated over once. Leaving the loop ends it; so does `return()`, also while
 * `next()` waits.
 */
export interface Iteration<T> extends AsyncIterableIterator<T, undefined, unknown>, Disposes {
  next(): Promise<IteratorResult<T, undefined>>;
  return(value?: unknown): Promise<IteratorReturnResult<undefined>>;
  [Symbol.asyncIterator](): Iteration<T>;
}

/** By default, a listing includes every write that was acknowledged before it began, and needs a quorum. */
export interface ListOptions {
  /** Names the default: the listing waits for a quorum or fails, like `get`. It excludes `local`. */
  consistent?: boolean | undefined;
  /** Lists what one seat has learned, without a quorum. */
  local?: boolean | undefined;
}

/**
 * A session of this node. Keys that are bound to it become vacant, all in one instant, when it ends: it is closed, its node
 * leaves, or a quorum of seats has suspected the node for as long as `sessionGrace`.
 *
 * A session with a `ttl` ends only when it is closed or not renewed in time, and is suspended once a TTL has passed
 * without a renewal. After `detach` or `leave` this object reports `ended`, although the session may live on.
 */
export interface Session extends Disposes {
  /** Its id, with which any node can bind keys to it and `monitor` it. */
  readonly id: string;
  /** Its state, as far as this node knows. `suspended`: no quorum has answered for `suspendAfter`, or the page is frozen; it may become active again. */
  readonly state: "active" | "suspended" | "ended";
  /** Its state, now and whenever that changes. Ends after `ended`. */
  states(options?: CallOptions): Iteration<"active" | "suspended" | "ended">;
  /** Resolves when it has ended, for ever. */
  readonly ended: Promise<void>;
  /** Its TTL, if it has one. */
  readonly ttl: Milliseconds | undefined;
  /** Stops renewing a TTL session without ending it, and detaches everything that it holds. Returns its `id`. */
  detach(): string;
  /** Ends it; resolves when that is decided. */
  close(): Promise<void>;
  /** Its `id`. */
  toString(): string;
  /** Its `id`. */
  toJSON(): string;
}

/** A message from another member. */
export interface Message<T = unknown> {
  /** The `id` of a session of the sender, for messages to it. */
  readonly from: string;
  readonly data: T;
  /** Answers it, where its sender waits for that, as `call` does. A sender that gets no answer hears so some time later. */
  answer(answer: unknown): Promise<void>;
}

/** For `leave`. Its overload without parameters lets it be an event listener. */
export interface LeaveOptions {
  /**
   * Lets holders finish first, for at most this long, which may be `Infinity`. Requests for locks, leaderships and
   * names reject with `Closed`. Each holder's `signal` is aborted, but it keeps what it holds until its callback has
   * finished or it calls `release`. Other calls work meanwhile.
   */
  drain?: Milliseconds | undefined;
}

/** A lock, an office or a name, until it is released or lost. */
export interface Held extends Disposes {
  /**
   * Higher for each holder, not always by one. A resource should refuse lower tokens than it has seen. Those who share a lock may begin in any
   * order.
   */
  readonly fencingToken: number;
  /**
   * Aborted when it is lost, with a `PaxosError` of code `LeaseEnded`: before another node can be granted the same, unless it is stolen. A
   * page that the browser freezes loses it just before, unless it has a TTL. `leave({ drain })` aborts it with
   * `Closed`, while it is still held.
   */
  readonly signal: AbortSignal;
  /**
   * The `id` of its session. Keys attached to this end with it: once this was read, a release waits for that. With the
   * option `session` it is that session's `id`, `#` and a tag, and only this member can attach keys to it.
   */
  readonly session: string;
  /** The messages to that session, until this is released or lost. Those to an office come from `election.call`. */
  messages<T = unknown>(options?: CallOptions): Iteration<Message<T>>;
  /** Releases it; resolves when another can be granted it. With a TTL, rejects if the tab leaves before that. */
  release(): Promise<void>;
  /**
   * Leaves it held until its TTL session ends, even after the task of `lock` returns. Returns the session's `id`, and
   * aborts `signal`. Throws `InvalidArgument` without a TTL, and `LeaseEnded` if it is already lost or released.
   */
  detach(): string;
}

/** A lock that is held. */
export interface HeldLock extends Held {
  readonly name: string;
  readonly mode: "exclusive" | "shared";
}

/** A lock that somebody holds or waits for. */
export interface LockInfo {
  name: string;
  mode: "exclusive" | "shared";
  /** The member: the `id` of each of its sessions begins with this. Its TTL sessions have another one. */
  clientId: string;
}

/** What `locks({ details: true })` adds to each holder. */
export interface LockDetails {
  /** `"counting"` if the holder has named a `limit` above 1. */
  mode: "exclusive" | "shared" | "counting";
  /** The most holders that this one accepts: 1 if it is exclusive, and `undefined` if it is shared. */
  limit: number | undefined;
  /** The number of requests that wait for the lock, or `undefined` if the seats do not store them. */
  waiters: number | undefined;
}

/** For `lock`. */
export interface LockOptions extends HoldOptions {
  /**
   * `"shared"` is for tasks that only read: all that want the lock so have it together. `"exclusive"` unless set. With native nodes
   * or `memory`, every request for a lock that was recently shared takes four round trips.
   */
  mode?: "exclusive" | "shared" | undefined;
  /**
   * Lets up to this many hold the lock at once, in order of arrival. A request waits until it fits the lowest limit
   * among its own and those of the earlier requests. Above 1, holders have the `mode` `"shared"`. Not together
   * with `steal`, nor with `mode: "shared"`.
   */
  limit?: number | undefined;
  /** Do not wait: where another has the lock, the task is called with `null`. */
  ifAvailable?: boolean | undefined;
  /**
   * Take it from whoever has it. The holder's `signal` is aborted, perhaps only after this task has begun: what is done under such a
   * lock has to be safe by its fencing token. One that waits may get the lock for a moment, and lose it. Not together with
   * `ifAvailable`, nor with `mode: "shared"`.
   */
  steal?: boolean | undefined;
  /** Who takes it, for people who look at who holds what. */
  by?: string | undefined;
}

/** For `barrier`. */
export interface BarrierOptions extends TimedOptions {
  /**
   * Closes the barrier this many milliseconds after it has opened, at least 1,000, so that it leaves no record. Give
   * all parties the same.
   */
  expiresIn?: number | undefined;
}

/** One leader at a time, whose value all can see. */
export interface Election<T = unknown> {
  /** Campaigns, and waits until elected. `signal` ends the waiting, not the office. */
  campaign(value: T, options?: CampaignOptions): Promise<Held>;
  /** The leader's value, with its fencing token as the generation. */
  leader(options?: TimedOptions): Promise<Found<T> | undefined>;
  /**
   * Asks whoever is in office, and waits for a leader where there is none. Resolves to the answer, with the leader's fencing token.
   * Where a leader has not taken the request, the next one gets it. Where it may have and is lost, the call is rejected with
   * `Timeout` and `leaderLost`, unless it has `retry`. The error of a handler of `serve` arrives as a plain `Error` with
   * the same `name`, `message` and `code`.
   */
  call<A = unknown>(request: unknown, options?: LeaderCallOptions): Promise<Found<A>>;
  /**
   * Campaigns, answers calls with `handler` while this member leads, and campaigns again when it has lost. If this
   * object has a `campaign` of its own, that is used first. It runs until the member leaves, or the returned function
   * is called, which resigns from a leadership that `serve` has won.
   */
  serve<R = unknown>(handler: Handler<R>, options?: ServeOptions<T>): () => void;
  /** The leader's value, now and as it changes. */
  observe(options?: QuorumOptions): Iteration<State<T>>;
  /** Resigns from the office that this object has won; resolves when that is decided. */
  resign(): Promise<void>;
}

/**
 * This tab's handle of the cluster. Calls wait for a quorum as long as it takes, unless they have a `timeout` or a `signal`.
 */
export interface Cluster extends Disposes {
  /** Its name. */
  readonly name: string;
  /**
   * The seat that this tab holds now; `undefined` for an observer, which may get one later. Seats that it holds for tabs that may
   * come do not count.
   */
  readonly seat: number | undefined;
  /**
   * Resolves, and is never rejected, when this tab is no part of the cluster any more, with the reason: `Closed` where it
   * has left, `Refused` where the others refused it, `Storage` where its store failed.
   */
  readonly closed: Promise<PaxosError>;

  /**
   * Associates a key with a value, once: a later put gets the value that was chosen.
   *
   * Keys and values are `null`, booleans, numbers, BigInts, strings, `Date`, `Uint8Array` and the other
   * typed arrays, and arrays, plain objects, `Map` and `Set` of such. Values can also be or contain `undefined`.
   * Anything else is an `InvalidArgument`.
   */
  put<T>(key: Key, value: T, options?: PutOptions): Promise<Chosen<T>>;
  /** The value that was chosen for a key, if any. */
  get<T = unknown>(key: Key, options?: GetOptions): Promise<Found<T> | undefined>;
  /**
   * Ends the entry that a key has, if it was put as `erasable`; false where it has none. The key may be put again then,
   * with a higher generation. Where the entry is not erasable, `InvalidArgument`. Without `ifVersion`, several
   * concurrent erases of one entry can all resolve to true.
   */
  erase(key: Key, options?: EraseOptions): Promise<boolean>;
  /** Erases the string keys with a non-empty prefix. It is not atomic: after an error, repeat it to erase the rest. */
  erasePrefix(prefix: string, options?: KeyOptions): Promise<EraseReport>;
  /**
   * Replaces the value of a mutable key if it still has `version`. Resolves to `undefined` if the key is vacant. The
   * entry keeps its generation and leases. After a timeout, an abort or `LeaseEnded`, the effect is unknown.
   */
  swap<T>(key: Key, version: Version, value: T, options?: KeyOptions & SlidingOptions): Promise<Revised<T> | undefined>;
  /** Creates a mutable key, or overwrites its value. `InvalidArgument` if an existing entry lacks a requested lease. */
  set<T>(key: Key, value: T, options?: SetOptions & SlidingOptions): Promise<Revised<T>>;
  /**
   * Reads a key, applies `change` and swaps the result in, until a swap wins. For a vacant key, `change` gets
   * `undefined` and the key is created as mutable. It may run several times, and only its last result takes effect.
   * It must return the new value: `undefined` is refused.
   */
  update<T>(
    key: Key,
    change: (value: T | undefined) => T | PromiseLike<T>,
    options?: SetOptions & SlidingOptions,
  ): Promise<Revised<T>>;
  /** A key's deadline and TTL, or `undefined` if it is vacant. */
  expiry(key: Key, options?: KeyOptions): Promise<Expiry | undefined>;
  /** The `id` of the session that a key is bound to, if any. */
  owner(key: Key, options?: KeyOptions): Promise<string | undefined>;
  /** The text keys that begin with `prefix`, or all keys. Text sorts by length first. */
  keys<T = unknown>(prefix?: string, options?: PrefixOptions & TimedOptions & ListOptions): Iteration<Listed<T>>;
  /**
   * The states of a key, now and as they change, each later than the one before. A slow reader skips states, but never the
   * last.
   */
  watch<T = unknown>(key: Key, options?: WatchOptions): Iteration<State<T>>;
  /** Waits for a quorum, then yields the states and changes of the text keys with `prefix`, or of all keys. */
  watchPrefix<T = unknown>(prefix?: string, options?: PrefixOptions & QuorumOptions & Resets): Iteration<KeyState<T>>;

  /** Decides what a bucket is, before the first put into it does. Resolves to what it is, also where it was decided before. */
  createBucket(name: string, options?: TimedOptions & { droppable?: boolean }): Promise<"plain" | "droppable">;
  /** Drops a droppable bucket: all its keys are vacant in one instant. False where there is no such bucket. */
  dropBucket(name: string, options?: TimedOptions): Promise<boolean>;

  /**
   * Calls `task` while this tab holds the lock of that name, one at a time in the whole cluster, and resolves to what that
   * resolves to. Rejected with `LeaseEnded` where the lock was lost before the task was done: a task should heed
   * `held.signal`. `signal` and `timeout` end the waiting only. Without a quorum, it does not wait for the release.
   *
   * Tabs without native nodes and without `memory` queue in the browser, which is several times as fast. They count their fencing tokens in the
   * bucket `"paxoskv"`: leave that one alone.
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
  /** The locks that are held, each with its holder's mode and limit, and the number of waiters. */
  locks(options: TimedOptions & ListOptions & { details: true }): Iteration<Listed<string | true> & LockDetails>;
  /**
   * The locks that are held: `key` is a lock's name, `value` is what its holder gave as `by`, or
   * `true`, `generation` is its fencing token, and `owner` is its holder's session. A shared lock is there once for each holder.
   */
  locks(options?: TimedOptions & ListOptions & { details?: boolean | undefined }): Iteration<Listed<string | true>>;
  /**
   * Like `navigator.locks.query()`. `held` are the holders in the whole cluster, and `pending` the requests that wait in this browser. With
   * native nodes or `memory`, a request of another tab is there once it has waited for 50 ms.
   */
  query(options?: TimedOptions & ListOptions): Promise<{ held: (LockInfo & { fencingToken: number })[]; pending: LockInfo[] }>;
  /** The election of that name. */
  election<T = unknown>(name: string): Election<T>;
  /**
   * Waits until `parties` wait at the barrier of that name at one time, 1 to 4096; all must name the same number. It opens
   * for ever, unless it has `expiresIn`. Resolves to the fencing token of the place that was taken, or 0 if none was.
   */
  barrier(name: string, parties: number, options?: BarrierOptions): Promise<number>;
  /** Registers a name, with a value that says where its holder is found; `undefined` where another node has the name. */
  register<T>(name: string, value: T, options?: HoldOptions): Promise<Held | undefined>;
  /** The value that a name was registered with. */
  whereis<T = unknown>(name: string, options?: TimedOptions): Promise<Found<T> | undefined>;

  /** This tab's own session, which all its calls can share. It is opened when it is first read, and again after it has ended. */
  readonly session: Promise<Session>;
  /** Opens a session, to bind keys to; resolves once a quorum of seats has answered this tab. */
  openSession(options?: SessionOptions): Promise<Session>;
  /** Renews a TTL session of any node, now and in the background. `LeaseEnded` if it has ended. */
  resumeSession(session: SessionLike, options?: TimedOptions): Promise<Session>;
  /** Renews a TTL session once. Resolves to its TTL, counted from the call's start. `LeaseEnded` if it is gone. */
  renewSession(session: SessionLike, options?: TimedOptions): Promise<Milliseconds>;
  /** Ends a session of any node, which releases its locks and keys. Its owner finds out only afterwards. */
  endSession(session: SessionLike, options?: TimedOptions): Promise<void>;
  /** Resolves when a session, of any node, has ended. */
  monitor(session: SessionLike, options?: TimedOptions): Promise<void>;

  /**
   * Sends a message to a session, of any node: it gets there once or not at all, and messages may overtake one another. Resolves
   * once it is in the session's mailbox, which has room for a thousand. Rejected with `LeaseEnded` where the session has ended,
   * and with `Timeout` where it is not known whether the message arrived.
   */
  send(to: SessionLike, message: unknown, options?: TimedOptions): Promise<void>;
  /** Like `send`, and resolves to the answer. Rejected with `Refused` where the request was received and will not be answered. */
  call<A = unknown>(to: SessionLike, request: unknown, options?: TimedOptions): Promise<A>;
  /**
   * The messages to this tab's own `session`, and to each one that replaces it. Ends when the tab has left, or itself
   * ends the session with `close` or a successful `endSession`. With `endWithSession`, it also ends when the session
   * is lost, as in sleep, so that the caller can put its keys again.
   *
   * Each message reaches one loop. For several readers, use `subscribe` from `"paxoskv/messages"`.
   */
  messages<T = unknown>(options?: CallOptions & { endWithSession?: boolean | undefined }): Iteration<Message<T>>;
  /** The members that have set a value. This and `broadcast` are `Unsupported` except among tabs and in rooms. */
  readonly presence: Presence;
  /**
   * Sends a message to every other member that is registered: by `presence.set`, or shortly after it first calls
   * `messages`. Resolves to the number that confirmed it within `timeout`, which among tabs is 5 s unless set. It
   * delivers as `send` does: at most once, and in any order unless each call is awaited.
   *
   * Among tabs, a frozen member is not counted, but has the message when it wakes, unless its mailbox is full.
   * A page in the back-forward cache is no member, and never gets it.
   */
  broadcast(value: unknown, options?: TimedOptions): Promise<number>;

  /**
   * Takes a store out of its seat for good, since it is lost. The next node in the seat gets it, with a store of its own, or the
   * node that `with` names. `InvalidArgument` where the other seats that are up are no quorum, or no node waits for the seat in `with`.
   */
  replace(seat: number, options?: ReplaceOptions): Promise<void>;
  /**
   * Gives the cluster more seats or fewer, from 1 to 31. Tabs that may take any seat take the new ones, and spares wait for them.
   * A tab whose seat is gone goes on without one.
   * `InvalidArgument` where the seats that would be up are no quorum of the new size, or where native nodes are to grow without a spare.
   */
  resize(seats: number, options?: TimedOptions): Promise<void>;
  /** The release of each seat and spare, in the order of the status. It needs no quorum. */
  releases(options?: TimedOptions): Promise<SeatRelease[]>;
  /** The state of the cluster, as this tab's seat knows it, or for an observer as another seat knows it. */
  status(options?: TimedOptions): Promise<Status>;
  /** The state of the cluster as this tab knows it, now and as it changes. Ends when the tab has left. */
  statuses(options?: CallOptions): Iteration<Status>;
  /**
   * Leaves: sessions end, locks and the seat are released. A page that is left does this by itself. TTL sessions and
   * what they hold remain until they expire. Open watches end, and pending calls and listings reject with `Closed`.
   */
  leave(options?: LeaveOptions): Promise<void>;
  leave(): Promise<void>;
}
