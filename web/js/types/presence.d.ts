import type { Iteration, QuorumOptions, TimedOptions } from "./cluster.js";

/** A member that has set a presence value. Each tab is one. */
export interface Member<T = unknown> {
  /** Its own session: the address for `send`, and the `from` of its messages. It changes when that session ends. */
  readonly id: string;
  readonly value: T;
  readonly isSelf: boolean;
}

export interface ListedMember<T = unknown> extends Member<T> {
  /**
   * A list has each once. In a room it is `Room.memberId`. Among tabs it lasts as long as the cluster's handle.
   */
  readonly memberId: string;
}

/** Who is there. A room uses the bucket `"paxoskv.presence"`. Tabs write nothing, and allow values of about 60 kB. */
export interface Presence {
  /**
   * Lists this member with a value until it leaves, or sets `undefined`. A member that loses its session, as in sleep,
   * drops out, and returns by itself. Resolves once this value or a later one is stored. `timeout` and `signal` end
   * only the wait.
   */
  set(value: unknown, options?: TimedOptions): Promise<void>;
  /** The members, in the same order on every device. In a room it needs a quorum. */
  list<T = unknown>(options?: TimedOptions): Promise<ListedMember<T>[]>;
  /** The whole list, now and after each change. */
  watch<T = unknown>(options?: QuorumOptions): Iteration<ListedMember<T>[]>;
}
