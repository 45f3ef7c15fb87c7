// The options `storage` and `links` of `join`. docs/reference/stores-and-transports.md has the full contracts, and
// "paxoskv/testing" checks an implementation against them.

/** A `Uint8Array` that has a whole, unshared buffer to itself. */
type Bytes = ReturnType<Uint8Array["slice"]>;

/** Returns a new handle to a seat's store. It is called each time a node starts in that seat. */
export type StorageHook = (context: StorageContext) => Store | Promise<Store>;

export interface StorageContext {
  /** The cluster's name. Each pair of cluster and seat needs a store of its own. */
  readonly cluster: string;
  readonly seat: number;
  /** Ends the member with `Storage`, for a failure that is noticed between calls. */
  readonly fail: (error: unknown) => void;
}

/** A counter and a log of opaque bytes. Calls never overlap. If one fails, the member ends with `Storage`. */
export interface Store {
  /**
   * Increments the counter atomically and durably, and returns it: 1 for a new store. This is the handle's *opening*.
   * Handles with an earlier opening can no longer write.
   */
  open(): number | Promise<number>;
  /** Returns all bytes of the log, in order. Entries may be split or joined. It is called again before a rewrite. */
  read(): Uint8Array[] | Promise<Uint8Array[]>;
  /**
   * Appends `entries` to the log or, with `replace`, replaces the log with them. The write is atomic, and durable when
   * it returns. It must throw if the store has been opened again since, even if `entries` is empty. The store owns
   * the arrays, which can have several megabytes. Any result but `undefined` is an error.
   */
  write(entries: Bytes[], replace: boolean): void | Promise<void>;
  /** Releases resources. It is the last call, and is also made after a failure. */
  close?(): void | Promise<void>;
}

/** Starts a node's transport. It is called once for each node, and must not wait for peers. */
export type LinksHook = (context: LinksContext) => void | Promise<void>;

export interface LinksContext {
  readonly cluster: string;
  /** The node's seat, or `undefined` for an observer. */
  readonly seat: number | undefined;
  /** Aborted when the node has ended, after its connections were closed. Stop listening and dialling then. */
  readonly signal: AbortSignal;
  /** Hands the node an open connection. Both ends call it. The peer is trusted as a member: authenticate it first. */
  readonly connect: (connection: Connection) => Link;
  /** Ends the member with `Refused`, when the transport has failed permanently. */
  readonly fail: (error: unknown) => void;
}

/** The transport's side of a link to one peer. Its methods are never called before `connect` has returned. */
export interface Connection {
  /** Whether this end opened the connection. It is true at exactly one end. */
  dialed: boolean;
  /**
   * Whether the transport notices at once that the peer has died. The node then tolerates seven times as much silence.
   * False unless set; never set it for a network.
   */
  attested?: boolean | undefined;
  /**
   * Sends a frame, which the transport then owns. Frames may be lost, repeated or reordered, but not altered, split or
   * joined. If it throws or rejects, the link is closed.
   */
  send(frame: Bytes): unknown;
  /** Called exactly once, whichever side ended the link. Close the connection, and dial again if this end dialled. */
  close(closing: Closing): unknown;
}

export interface Closing {
  /** Why the link ended, for logs. */
  readonly reason: string;
  /** Milliseconds to wait before dialling again, or `undefined` if this node is leaving. */
  readonly retryAfter: number | undefined;
}

/** The node's side of a link. Once the link has ended, its methods do nothing. */
export interface Link {
  /** Delivers a copy of one frame to the node. */
  readonly receive: (frame: Uint8Array | ArrayBuffer) => void;
  /**
   * Reports that the connection has ended. Set `gone` only if the peer has certainly exited: its locks are then
   * released without a grace period.
   */
  readonly close: (how?: { gone?: boolean | undefined }) => void;
}

export {};
