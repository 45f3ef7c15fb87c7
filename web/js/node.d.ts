import type { CallOptions, Cluster, LeaveOptions, Milliseconds, TimedOptions } from "./types/cluster.js";

export * from "./types/cluster.js";

/** Each is the path of a PEM file, which is reloaded when it changes, or else its contents. */
export interface TlsOptions {
  /** This instance's certificate, followed by any intermediate ones. Its listener then refuses plain connections. */
  cert?: string | Uint8Array | undefined;
  /** The certificate's private key, without a passphrase. */
  key?: string | Uint8Array | undefined;
  /** The certificates to trust besides the runtime's. Default: those in `cert`. */
  ca?: string | Uint8Array | undefined;
}

/** For `join`. Every instance gets the same options. */
export interface InstanceOptions extends CallOptions {
  /**
   * The instances' addresses, as `host:port`, or one DNS name that resolves to all of them. A single IP address or
   * `localhost` gives a cluster of one. The instance listens on the first that it can bind, or else is an observer.
   * A string may have several, separated by commas or white space.
   *
   * With `memory`, `"localhost:0"` gives a private instance on a free port, for tests.
   */
  peers: string | readonly string[];
  /** Authenticates and encrypts the links. Required for any address but loopback. A new cluster needs 16 bytes. */
  secret?: string | Uint8Array | undefined;
  /** Makes `host:port` in `peers` mean `wss://host:port`. It does not replace the `secret`. */
  tls?: TlsOptions | undefined;
  /** A parent directory, which one machine's instances can share. Default: `$XDG_DATA_HOME/paxoskv/CLUSTER`. */
  data?: string | undefined;
  /** Keeps the data in memory only. It is lost if most instances stop together. */
  memory?: boolean | undefined;
  /** The address to listen on, such as `0.0.0.0:7401`, if the listed one is a published port. */
  listen?: string | undefined;
  /** The number of seats of a new cluster. Default: 3. A shorter list of peers gives fewer. */
  clusterSize?: number | undefined;
  /**
   * Lets the seats follow the instances, for `memory` and for directories that go with their containers. The cluster
   * shrinks to one seat if an instance leaves without a spare, and grows to `clusterSize` when instances return. Until
   * then, a crash of that seat's instance can lose all data.
   */
  elastic?: boolean | undefined;
  /** Never creates a cluster. If the data is missing, as when a volume is not mounted, the instance waits. */
  noBootstrap?: boolean | undefined;
  /**
   * A backup file from which a new cluster is created, once every listed instance has answered. If any of them knows
   * of a cluster, the file is not used, and a warning says so. Remove the option after the restore.
   */
  restoreFrom?: string | undefined;
  /** A seat that is absent this long goes to a spare. Default: 10 s. */
  autoReplace?: Milliseconds | undefined;
  /** An instance's locks pass on once a quorum has had no contact with it for this long. Default: 8 s. */
  sessionGrace?: Milliseconds | undefined;
  /**
   * An instance gives up its locks after this long without a quorum. Its event loop may be blocked for almost two
   * thirds of this. Default: three quarters of `sessionGrace`.
   */
  suspendAfter?: Milliseconds | undefined;
  /** A link is closed after this much silence. Default: 5 s. */
  peerTimeout?: Milliseconds | undefined;
  /** The time between pings. Default: 500 ms. */
  heartbeat?: Milliseconds | undefined;
  /** The longest key, in bytes of its CBOR. Default: 4 KiB. */
  maxKey?: number | undefined;
  /** The longest value, in bytes of its CBOR. Default: 1 MiB. */
  maxValue?: number | undefined;
  /** The store's size beyond which writes get `StoreFull`. Default: 64 MiB, or less on a small machine. */
  quota?: number | undefined;
  /** Makes open watches throw `Closed` after `leave()`. */
  throwOnLeave?: boolean | undefined;
  /**
   * The `timeout` of calls that name none. `timeout: Infinity` lifts it. It does not apply to watches, to `ready`
   * and `recover`, or to waiting for a lock, a leadership or a value.
   */
  defaultTimeout?: Milliseconds | undefined;
  /**
   * Calls `leave({ drain })` on `SIGTERM` and `SIGINT`, with this time, or with 10 s for `true`. The signal then ends
   * the process, unless the application has its own listener for it. Only for the main thread.
   */
  leaveOnSignal?: boolean | Milliseconds | undefined;
}

/** For `recover`. */
export interface RecoverOptions extends TimedOptions {
  /** Accepts the risks. Without it, `recover` changes nothing, and rejects with its plan as the message. */
  confirm?: boolean | undefined;
}

/** What a recovery was made from. */
export interface Recovery {
  /** The number of instances that answered. */
  instances: number;
  /** The number of seats whose stores survived. */
  seats: number;
  /** The number of seats of the old cluster, or 0 if that is unknown. */
  clusterSize: number;
  /** The number of stores, of seats and spares, that had caught up at some time. */
  copies: number;
  /** Who survived and what may be lost, for people to read. */
  summary: string;
}

/** The answer to a readiness probe. */
export interface Readiness {
  /** Whether the instance has joined its cluster, sees a quorum, and is not leaving. */
  ready: boolean;
  /** The state of the seats and what the instance waits for, for people to read. */
  message: string;
}

/** A member of the cluster. Its calls are the same whether it holds a seat, is a spare or only observes. */
export interface Instance extends Cluster {
  /** The address that it listens on, or `undefined` while it is an observer. */
  readonly address: string | undefined;
  /**
   * Resolves once this instance has caught up, and the cluster can lose another. In a rolling deployment, wait for this
   * before the next instance stops. Other calls need no such wait: they block until there is a quorum.
   */
  ready(options?: TimedOptions): Promise<void>;
  /**
   * Returns at once what this instance's `/readyz` answers, for a probe on the application's own server. Unlike
   * `ready()`, it stays positive while another instance is down.
   */
  readiness(): Readiness;
  /** Returns the metrics in the Prometheus text format, under the names of a native node. It needs no quorum. */
  metrics(): string;
  /**
   * Writes a consistent snapshot to a file, for `restoreFrom` or `paxoskv restore`. It leaves out locks and the keys of
   * sessions. An existing file is replaced once the new one is complete. Rejects with `Storage` if that fails.
   */
  backup(path: string, options?: TimedOptions): Promise<void>;
  /**
   * Makes a new cluster from the running instances, after the stores of a quorum were lost. Recent writes may be lost,
   * and an old quorum that is only unreachable keeps running. Resolves once the new cluster has a quorum. Every
   * instance keeps its handle, but loses its sessions and locks.
   *
   * Rejects with `InvalidArgument` while there is a quorum, and without `confirm: true`.
   */
  recover(options?: RecoverOptions): Promise<Recovery>;
  /**
   * Releases this instance's locks, and gives its seat to a spare if one has caught up. The process can then exit. On
   * `SIGTERM`, call it with `drain`, or join with `leaveOnSignal`.
   */
  leave(options?: LeaveOptions): Promise<void>;
  leave(): Promise<void>;
}

/**
 * Starts an instance, without waiting for the others. The cluster is created once all listed instances have answered.
 *
 * Rejects with `InvalidArgument` if an option is wrong or `listen` cannot be bound, and with `Storage` if the data
 * directory or `restoreFrom` cannot be used. An instance that fails later resolves `closed` to the reason.
 */
export function join(name: string, options: InstanceOptions): Promise<Instance>;
