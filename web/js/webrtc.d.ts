import type { CallOptions, Cluster, Iteration, LeaveOptions, Milliseconds, TimedOptions } from "./types/cluster.js";
import type { StorageHook } from "./types/hooks.js";
import type { JoinOptions } from "./types/join.js";
import type { Presence } from "./types/presence.js";

export * from "./types/cluster.js";
export type { StorageContext, StorageHook, Store } from "./types/hooks.js";
export { type InitInput, default, initSync } from "./types/init.js";

/** A message bus for a room and its successors, used instead of a relay. It may lose, repeat and reorder messages. */
export interface Signalling {
  /** Sends to the subscriber with the ID `to`, or to all. It may ignore `to` and always broadcast. */
  send(message: Uint8Array, to?: string): unknown;
  /**
   * Called for each node, of which a tab runs up to two, and once more if it looks for successors or is in one.
   * Returns a function that unsubscribes.
   */
  subscribe(receive: (message: Uint8Array | ArrayBuffer) => void, id: string): () => void;
}

type IceServers = readonly { urls: string | string[]; username?: string; credential?: string }[];

type Shared = "persist" | "heartbeat" | "maxKey" | "maxValue" | "quota" | "throwOnLeave" | "defaultTimeout";

/** The ticket carries `sessionGrace`, `suspendAfter`, `maxKey`, `maxValue` and `shrink`: `join` refuses others. */
export interface RoomOptions extends TimedOptions, Pick<JoinOptions, Shared> {
  /** The address of a `paxoskv relay`, such as `wss://relay.example.com`. In `join`, it overrides the ticket's. */
  relay?: string | undefined;
  signalling?: Signalling | undefined;
  /**
   * STUN and TURN servers. There are none by default, and they are not part of the ticket. A function is called when
   * data channels are opened, so it can renew passwords. If it fails or takes 10 s, its last result is used.
   */
  iceServers?: IceServers | (() => IceServers | Promise<IceServers>) | undefined;
  /** With `"relay"`, data channels use only TURN, so peers do not learn this device's addresses. Default: `"all"`. */
  iceTransportPolicy?: "all" | "relay" | undefined;
  /**
   * How long a seat's device must be absent before this device takes the seat, or shrinks the room. `false`: never.
   * Default: 500 to take the seat, and 5,000 to shrink.
   */
  replaceAfter?: Milliseconds | false | undefined;
  /** With `false`, this device keeps its seat after `leave()`, as if its tab had closed. Not with `shrink`. */
  handOver?: boolean | undefined;
  /** Goes back to one seat when fewer than three devices remain. The room then depends on that device. */
  shrink?: boolean | undefined;
  /** How long a silent device keeps its sessions. Default: 5,000. */
  sessionGrace?: Milliseconds | undefined;
  /** How long a device keeps its locks without reaching a quorum. Default: 60% of `sessionGrace`. */
  suspendAfter?: Milliseconds | undefined;
  /** How long a link may be silent before its device counts as absent. Default: 4,000. */
  peerTimeout?: Milliseconds | undefined;
  /**
   * Your own {@link Room.memberId}, of up to 128 characters. Tabs with one ID all get broadcasts, but `presence` lists
   * only the latest that has a value.
   */
  memberId?: string | undefined;
  /** Replaces IndexedDB. A device has one store per room, so the hook's `seat` is always 1. */
  storage?: StorageHook | undefined;
}

/** For `createRoom`. */
export type HostOptions = RoomOptions;

export interface GuestOptions extends RoomOptions {
  /** With `false`, this tab takes no seat, keeps no copy and does not open the device's store. */
  vote?: boolean | undefined;
}

export interface RecoverOptions extends RoomOptions {
  /**
   * Makes the new room this one's successor, to which all earlier tickets lead. If another device is starting a
   * successor or has done so, the call joins that instead. It needs the old room's `relay` or `signalling`.
   */
  announce?: boolean | undefined;
}

/** A room that has replaced another by a recovery. */
export interface Successor {
  readonly ticket: string;
  /** When it was started, in milliseconds since 1970 by that device's clock. It lacks later writes to other rooms. */
  readonly recoveredAt: number;
}

/** Another tab that this one is linked to. Two observers are not linked. */
export interface Peer {
  /** Random, and new for each `join`. */
  id: string;
  /** Whether all traffic with it uses data channels, and none the relay. */
  direct: boolean;
  seat: number | undefined;
}

export interface Network {
  /** The state of the connection to the relay, or of the application's signalling. */
  signalling: "connecting" | "connected" | "unreachable" | "refused";
  /** Why signalling fails, or why a peer was refused. */
  reason?: string | undefined;
  peers: Peer[];
}

/** The data from which `recover` has started a room. */
export interface Recovered {
  /**
   * How long before the recovery the data was last known to be current. Later writes may be missing, as may those of
   * about one `heartbeat` before. It is `undefined` if no copy has a date.
   */
  readonly age: Milliseconds | undefined;
  /** The number of other devices whose data was merged into this one's. */
  readonly merged: number;
  /** The number of connected devices that were left out because copying from them stalled. */
  readonly skipped: number;
  /**
   * Set if another call had started the room. The figures are then that call's, or `undefined` and 0 if nobody
   * remembers them. This device's copy is included only if it was online at the time.
   */
  readonly followed?: boolean;
}

/** A cluster of devices. */
export interface Room extends Cluster {
  /** Gives full access to the room. It is URL-safe: put it in a link's fragment, which servers do not receive. */
  readonly ticket: string;
  /** Whether this tab has its device's store, and so can hold a seat. Only one tab of a device does at a time. */
  readonly hasStore: boolean;
  readonly presence: Presence;
  /**
   * This tab's ID. It survives a reload, `follow` and an announced `recover`, and a device's first tab gets it again
   * after a restart of the browser. Outside a page it is random, unless it was given as an option.
   */
  readonly memberId: string;
  /** The room that has replaced this one, as far as this tab knows. Call `successors` to look for it. */
  readonly successor: Successor | undefined;
  /** The `successor` once there is one, and then each that replaces it. It ends when this member leaves. */
  successors(options?: CallOptions): Iteration<Successor>;
  /**
   * Joins the `successor`, by default with this room's options, and then leaves this room. It takes no data along. If
   * it fails, as with `NoQuorum` when the successor's members have gone, this room stays open. Once this member has
   * moved, it resolves to the same room again.
   */
  follow(options?: GuestOptions): Promise<Room>;
  /** Set on the results of `recover` and `follow`. */
  readonly recovered?: Recovered;
  /**
   * Sends a message to every other member that is registered: by `presence.set`, or shortly after it first calls
   * `messages`. Resolves to the number that confirmed it within `timeout`. It needs a quorum, and delivers as `send`
   * does: at most once, and in any order unless each call is awaited. Unread messages wait in the mailbox.
   */
  broadcast(value: unknown, options?: TimedOptions): Promise<number>;
  readonly network: Network;
  /** The current `network`, and then each change. */
  networks(options?: CallOptions): Iteration<Network>;
  /**
   * Replaces the absent device in a seat. An observer takes the seat itself. On a device with a seat, or in a second
   * tab, the call empties the seat for any observer.
   */
  replace(seat: number, options?: TimedOptions): Promise<void>;
  /** Ends this member after any `drain`. Resolves when its seat has moved, or after 10 to 30 s without progress. */
  leave(options?: LeaveOptions): Promise<void>;
  leave(): Promise<void>;
  /**
   * Starts a new room, with a new ticket, from all reachable copies of a room that has no quorum, and leaves the old
   * one. The options default to the old room's, but without `announce` the new room needs its own `signalling`.
   * While a call of `recover` or `follow` is pending, further calls of either share its result.
   */
  recover(options?: RecoverOptions): Promise<Room>;
  /** Rejects with `InvalidArgument`: a room chooses its own size. */
  resize(seats: number, options?: TimedOptions): Promise<never>;
}

/** Creates a room in which this device has the only seat. After a reload, `join` it with its ticket. */
export function createRoom(options: HostOptions & ({ relay: string } | { signalling: Signalling })): Promise<Room>;

/**
 * Joins a room. If a seat is free, it resolves once this device votes, so that a room of three can lose any device.
 * Once the relay is reached, it resolves anyway after 10 s, after 3 s if it finds no quorum, or at `timeout`.
 * With a `timeout`, it waits for a relay that is down or full. `ticket` may be a whole link.
 */
export function join(options: GuestOptions & { ticket: string }): Promise<Room>;
export function join(ticket: string, options?: GuestOptions): Promise<Room>;

/** Deletes this device's data of a room, including its seat. Rejects with `Refused` while a tab has the room open. */
export function deleteRoom(ticket: string): Promise<void>;
