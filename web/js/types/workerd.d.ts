import type { JoinOptions as Common } from "./join.js";

type Settings = "sessionGrace" | "suspendAfter" | "peerTimeout" | "heartbeat" | "maxKey" | "maxValue" | "autoReplace";
type Calls = "throwOnLeave" | "defaultTimeout";

/** A `DurableObjectNamespace` whose class extends `Seat`. */
export interface SeatNamespace {
  idFromName(name: string): any;
  get(id: any, options?: any): any;
}

/** How to reach a cluster: by `ws` or by `objects`. */
export interface ClusterOptions extends Pick<Common, Settings | "secret" | "quota" | Calls> {
  /** Addresses of native nodes, `ws://host:port` or `wss://host`. */
  ws?: string | string[] | undefined;
  /** The binding of a cluster of Durable Objects, which are named `seat-1`, `seat-2` and so on. */
  objects?: SeatNamespace | undefined;
  /**
   * Where to create `objects` that do not exist yet: a region such as `"weur"`, or one for each object from `seat-1`.
   * Only the first call to an object counts, so give the stub that calls `start` the same hint.
   */
  locationHint?: string | readonly string[] | undefined;
  /** The number of seats at bootstrap, and the number of `objects` that `join` dials. 3 unless set. */
  clusterSize?: number | undefined;
}

/** `quota` and `autoReplace` need a `seat`. */
export interface JoinOptions extends ClusterOptions, Pick<Common, "storage" | "links" | "timeout" | "signal"> {
  /** Needs `storage`. The class `Seat` provides both. */
  seat?: number | undefined;
}

export interface SeatOptions extends ClusterOptions {
  /** The cluster's name. */
  cluster: string;
}

export interface SeatReport {
  /** A `waiting` object lacks a quorum or its seat. A `failed` one tries again about every 10 s. */
  state: "stopped" | "waiting" | "voting" | "failed";
  seat?: number | undefined;
  /** Why it is not voting, if that is known. */
  reason?: string | undefined;
  /** Present if its data may soon outgrow the object's memory. */
  warning?: string | undefined;
}
