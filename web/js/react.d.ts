import type { Client } from "./http.js";
import type { Cluster as Lite, TimedOptions, join as joinLite } from "./lite.js";
import type { Mailbox, Message } from "./messages.js";
import type { Cluster, Found, Held, JoinOptions, Key, QuorumOptions, State } from "./paxoskv.js";
import type { GuestOptions, ListedMember, Room, RoomOptions } from "./webrtc.js";

/** This tab's membership of a room, with the `join` of `"paxoskv/webrtc"`. The ticket takes the place of the name. */
export function useCluster(
  join: (ticket: string, options?: RoomOptions) => Promise<Room>,
  ticket: string,
  options?: RoomOptions | GuestOptions,
): Room | undefined;
/** An HTTP client with a pass. The node's address selects the cluster, so the name is empty. */
export function useCluster(
  join: (name: string, options?: JoinOptions) => Promise<Cluster>,
  name: "",
  options: { ticket: `pass1.${string}`; http?: string } &
    Pick<JoinOptions, "throwOnLeave" | "defaultTimeout">,
): Client | undefined;
/**
 * This tab's membership of the cluster of that name; `undefined` until it has joined. `join` is that of the build that the page
 * uses: `"paxoskv"`, `"paxoskv/lite"`, `"paxoskv/ws"` or `"paxoskv/libp2p"`.
 *
 * Components that name the same cluster share one membership, also in StrictMode. An option that differs from the
 * first component's is an `InvalidArgument`, except `timeout` and `signal`. The tab leaves when the last one is
 * unmounted, and joins again when the page is restored or the site's data was cleared. Where it cannot join, the
 * `PaxosError` is thrown while rendering, for an error boundary.
 */
export function useCluster(
  join: (name: string, options?: JoinOptions) => Promise<Cluster>,
  name: string,
  options?: JoinOptions & { ticket?: string | undefined },
): Cluster | undefined;
export function useCluster<Joined extends Lite = Lite>(
  join: (name: string, options?: TimedOptions) => Promise<Joined>,
  name: string,
  options?: Parameters<typeof joinLite>[1],
): Joined | undefined;

/** The state of a key, now and as it changes; `undefined` until it is known. Keys are compared by their contents. */
export function useKey<T = unknown>(
  cluster: Pick<Cluster, "watch"> | Pick<Client, "watch"> | undefined,
  key: Key,
  options?: { bucket?: string | undefined } & Pick<QuorumOptions, "onQuorum">,
): State<T> | undefined;

/** For `useLeader`. */
export interface Leadership<T = unknown> {
  /**
   * The leadership, while this component has it: work with its `fencingToken`, and stop when this changes or its
   * `signal` is aborted. After `release()` it is `undefined`, and the component campaigns again, behind the others.
   */
  held: Held | undefined;
  /** The value of whoever is in office; `undefined` until it is known. */
  leader: State<T> | undefined;
}

/**
 * Campaigns in the election of that name while the component is mounted, with a value that all can see, and resigns when it is
 * unmounted. A value that changes counts from the next campaign on. `ttl` is as in `campaign`.
 */
export function useLeader<T = unknown>(
  cluster: Pick<Cluster, "election"> | undefined,
  name: string,
  value?: T,
  options?: { ttl?: number | undefined } & Pick<QuorumOptions, "onQuorum">,
): Leadership<T>;

/** These functions of `"paxoskv/webrtc"`. The hooks do not import them, so that pages without rooms stay small. */
export type Rooms = Pick<typeof import("./webrtc.js"), "createRoom" | "join">;

/** With a ticket, the options go to `join`. Without one they go to `createRoom`, which needs a relay or signalling. */
export interface UseRoomOptions extends GuestOptions {
  /** The room to join, as a ticket or a whole link. If it is missing or empty, a room is created. */
  ticket?: string | null | undefined;
  /** Reads the ticket from the page's address, and writes it there as `?invited#TICKET`. Not with `ticket`. */
  link?: boolean | undefined;
  /** With `false`, the hook renders again when `room.successor` is set, and moves once you call `room.follow()`. */
  follow?: boolean | undefined;
}

export interface RoomState {
  /** The open room. After a recovery it is another object, whose `recovered` is set. */
  readonly room: Room | undefined;
  readonly status: "connecting" | "ready" | "noQuorum" | "recovering" | "left" | "failed";
  /** Why the status is `"failed"`, or why the last attempt to recover or to follow a recovery has failed. */
  readonly error: Error | undefined;
  /** Calls `room.recover({ announce: true })`, which can lose writes. It never rejects: a failure sets `error`. */
  readonly recover: () => Promise<void>;
}

/**
 * Creates or joins a room, and follows each recovery of it. Components that name the same room share one membership,
 * so their options must not differ, and the last one to unmount leaves. It waits while `rooms` is `undefined`.
 */
export function useRoom(rooms: Rooms | undefined, options: UseRoomOptions): RoomState;
/** Shows the state of a room that the application has opened, and follows each recovery. Unmounting does not leave. */
export function useRoom(room: Room | undefined, options?: Pick<UseRoomOptions, "follow">): RoomState;

/**
 * The members of a room or of a cluster of tabs that have a presence value; `undefined` until they are known. With a `value`, this member is
 * listed while the component is mounted. If several components give one, the latest counts.
 */
export function usePresence<T = unknown>(
  room: Pick<Room, "presence"> | undefined,
  value?: T,
  options?: Pick<QuorumOptions, "onQuorum">,
): readonly ListedMember<T>[] | undefined;

/** A key with its value. It can be the version in `swap`. */
export interface Entry<T = unknown> extends Found<T> {
  key: string;
}

/** The text keys that begin with `prefix`, sorted as by `Array.prototype.sort`; `undefined` until they are known. */
export function usePrefix<T = unknown>(
  cluster: Pick<Cluster, "watchPrefix"> | Pick<Client, "watchPrefix"> | undefined,
  prefix: string,
  options?: { bucket?: string | undefined } & Pick<QuorumOptions, "onQuorum">,
): readonly Entry<T>[] | undefined;

/** Calls the latest `listener` with each message while the component is mounted. Every component gets every message. */
export function useMessages<T = unknown>(
  mailbox: Mailbox | undefined,
  listener: (message: Message<T>) => unknown,
): void;
