import type { CallOptions, Cluster, Milliseconds } from "./cluster.js";
import type { LinksHook, StorageHook } from "./hooks.js";

/** For `join`. */
export interface JoinOptions extends CallOptions {
  /**
   * How many seats the cluster has when it begins, 1 to 31; the same for all its members. 3 unless set. `resize` changes it later. Tabs
   * join a cluster of tabs whatever they say.
   */
  clusterSize?: number | undefined;
  /**
   * The links of this tab: `"tabs"` to the tabs of this origin, `"ws"` to the addresses in `ws`, `"libp2p"` to those in `libp2p`;
   * several can be used at once. Unless set: `"ws"` and `"libp2p"` where there are such addresses, else `"tabs"`. With `[]` the
   * node has no links. It must name each kind for which there are addresses.
   */
  transport?: Transport | Transport[] | undefined;
  /**
   * Addresses of native nodes, `ws://host:port` or `wss://host`; one that answers is enough. The nodes must have been started with
   * `--allow-origin` and the page's origin. Such a tab is an observer unless it also links to tabs, or has a `seat`.
   * Only where the package is imported as `"paxoskv/ws"` or `"paxoskv/libp2p"`.
   */
  ws?: string | string[] | undefined;
  /**
   * Multiaddrs of native nodes, `/ip4/…/tcp/…/ws` or `/dns/…/tcp/443/wss`, perhaps with `/p2p/…` at the end. Only where the
   * package is imported as `"paxoskv/libp2p"`. The nodes carry traffic between tabs, which they cannot read.
   */
  libp2p?: string | string[] | undefined;
  /**
   * The seats that tabs of this origin may take, 1 to `clusterSize`; any unless set. Unless set, a tab among tabs alone also
   * holds the seats that no other tab takes, until others come. The tab takes the lowest one that is free;
   * if none is, it is an observer until one becomes free.
   *
   * `"free"` is for devices that nobody has configured, which join by a ticket or an address: the cluster says which seats are empty, and
   * the device takes one, or that which it had before. Where none is empty it joins without a seat. By a ticket, it also waits for a seat
   * that a cluster of one (`paxoskv bootstrap --allow-one`) gets when enough devices have come. Devices choose such
   * seats one at a time, under the lock `"paxoskv/free-seat"`.
   */
  seat?: number | number[] | "free" | undefined;
  /**
   * Joins native nodes as a *spare*, whatever the size of their cluster. It copies all keys, and waits for the one `seat`, like 4 where there
   * are three. `resize(4)` gives it that seat, and `replace(3, { with: 4 })` that of a lost store. It keeps its store in the browser, or in `data`.
   */
  spare?: boolean | undefined;
  /**
   * A new store gets its seat by itself once the one before has been away for this long, as with `--auto-replace`. The same for all seats;
   * from 10 ms to one day. 2 s with `memory`, else never unless set. A spare waits for `replace` all the same, since it cannot see whether a
   * node merely hangs.
   */
  autoReplace?: Milliseconds | undefined;
  /** The secret of the cluster, which links to native nodes need if that has one: the contents of its secret file. */
  secret?: string | Uint8Array | undefined;
  /**
   * Keeps a seat's store in memory, not in IndexedDB. When the tab is closed, its vote is lost for good: right for trials and
   * tests. The next tab in the seat gets it after `autoReplace`.
   */
  memory?: boolean | undefined;
  /**
   * In Node, Deno and Bun: the folder for the store of the one `seat`. It is synced to disk before the seat answers. A second process that opens it
   * takes it over, and the first one ends with `Storage`.
   */
  data?: string | undefined;
  /** A custom store for the one `seat`. It cannot be combined with `memory`, `data` or the tabs transport. */
  storage?: StorageHook | undefined;
  /**
   * A custom transport. It replaces the tabs transport, and adds to `ws` and `libp2p`. The member is an observer unless
   * it has a `seat`. `secret` does not protect these links.
   */
  links?: LinksHook | undefined;
  /**
   * Whether to ask the browser not to clear the data when disk space is low. True unless set. Firefox then asks the
   * user for a permission.
   */
  persist?: boolean | undefined;
  /** The time for `join` itself, which does not wait for a quorum. When it is over, `join` is rejected with `Timeout`. */
  timeout?: Milliseconds | undefined;
  /**
   * A tab that is busy, or shows a dialog, keeps its sessions and locks for this long at least. 60 s between tabs. This sets `suspendAfter` to 1.25
   * and `sessionGrace` to 1.5 times as much, so it excludes `sessionGrace`. The same for all members.
   */
  sessionSilence?: Milliseconds | undefined;
  /**
   * The sessions of a tab end when a quorum of seats has suspected it for this long. The same for all seats.
   * 90 s between tabs, where a closed or crashed tab is noticed at once anyway; with `ws` that of the seats.
   */
  sessionGrace?: Milliseconds | undefined;
  /** A session, and all that is bound to it, is suspended after so long without a quorum. 75 s between tabs, else half of the grace. */
  suspendAfter?: Milliseconds | undefined;
  /**
   * A link to a native node is closed after this much silence, or up to 16 times as much if the cluster is slow.
   * A link between tabs is closed after seven times as much. At least 10 ms. 2 s unless set, or 3 s among tabs.
   * Hung tabs that block the quorum lose their seats after this time, but no sooner than after 3 s.
   */
  peerTimeout?: Milliseconds | undefined;
  /** The time between heartbeats on such links. At least 10 ms. 500 ms unless set. */
  heartbeat?: Milliseconds | undefined;
  /** The longest key, in bytes of its CBOR. 4 KiB or the seats' limit, unless set. */
  maxKey?: number | undefined;
  /** The longest value, in bytes of its CBOR. 1 MiB or the seats' limit, unless set. */
  maxValue?: number | undefined;
  /** The store's size beyond which writes get `StoreFull`: at least 4,000 bytes. Memory and disk set the default. */
  quota?: number | undefined;
  /** Makes open watches throw `Closed` after `leave()`, so that the code after their loops does not run. */
  throwOnLeave?: boolean | undefined;
  /**
   * The `timeout` of calls that name none. `timeout: Infinity` lifts it. It does not apply to watches, or to waiting
   * for a lock, a leadership or a value.
   */
  defaultTimeout?: Milliseconds | undefined;
  /**
   * Joins again, behind the same handle, when Back restores the page or the site's data was cleared. Locks, leaderships
   * and sessions are lost. Watches, `serve`, presence, reads and waits for a lock go on, and a pending write fails.
   */
  rejoin?: boolean | undefined;
  /** Called when the site's data was cleared. It needs `rejoin`, except in `useCluster`. Fencing tokens restart. */
  onCleared?: (() => unknown) | undefined;
}

/** A way to reach others. */
export type Transport = "tabs" | "ws" | "libp2p";

/**
 * Joins the cluster of that name; resolves as soon as this tab is a part of it, before there is a quorum.
 *
 * Rejected with `Refused` where the browser has no Web Locks, as in a page that is no secure context (https, or
 * localhost); with `Storage` where it has no IndexedDB, or the store cannot be opened (a seat whose store is damaged is left
 * out with a warning in the console, where there are others to take); with `Closed` where the page is left meanwhile; with
 * `InvalidArgument`.
 */
export function join(name: string, options?: JoinOptions): Promise<Cluster>;

/**
 * With a *pass*, which `paxoskv ticket --read-only --prefix config/ --for 30d` prints, the page is no member of the cluster, and may
 * do what the pass says. It asks the node at the address `http`, or else the one that the page comes from.
 */
export function join(
  options: { ticket: `pass1.${string}`; http?: string } &
    Pick<JoinOptions, "throwOnLeave" | "defaultTimeout">,
): Promise<import("../http.js").Client>;

/**
 * Joins the cluster that a ticket is for: one line, which `paxoskv ticket` prints, with the cluster's name and size, its
 * addresses and its secret. Only where the package is imported as `"paxoskv/libp2p"`; a node has to listen on an address that
 * browsers can dial. A broken ticket is an `InvalidArgument`.
 */
export function join(options: JoinOptions & { ticket: string }): Promise<Cluster>;
