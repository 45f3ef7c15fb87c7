/** The code of an error. The error's `message` says what happened and what to do. */
export type ErrorCode =
  /**
   * The time ran out while fewer than a quorum of seats were up. A put may still take effect. Where native nodes may
   * not let in pages of this site, the message says so.
   */
  | "NoQuorum"
  /** The time ran out though a quorum was up. A write may have happened: repeating an `update` can apply it twice. */
  | "Timeout"
  /** The entry has ended, possibly after the write took effect; or a session, lock, leadership or name was lost. */
  | "LeaseEnded"
  /** A key, value or name is over its limit. */
  | "TooLarge"
  /** The node has left the cluster. */
  | "Closed"
  /** Storage is full, the site's data was deleted, or the store failed or was taken over. */
  | "Storage"
  /** The cluster or the browser refuses this node, as in an insecure context or if the WebAssembly is missing. */
  | "Refused"
  /** A tab with a newer release has taken over, or a clearing has cut this page or worker off: reload it. */
  | "Outdated"
  /** The call makes no sense as it stands, or has an option that its method does not have. */
  | "InvalidArgument"
  /** `swap`, `set` or `update` found a key that is not mutable. */
  | "WriteOnce"
  /** This entry point or this kind of cluster lacks the feature, or a seat's release does. */
  | "Unsupported"
  /** The write would exceed a seat's `quota`, and has had no effect. */
  | "StoreFull"
  /**
   * Too many requests are in flight, or a mailbox is full. With a `timeout`, calls retry until it ends, except messages
   * and those that may have acted: a plain `erase`, `dropBucket`, `barrier`, `replace`, `resize`, a listing under way,
   * and a write-once `put` over custom `links`.
   */
  | "Overloaded";
