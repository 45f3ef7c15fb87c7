/**
 * The state of a seat, as one node knows it: `self` is in this tab, which can have several, `connected` is linked to it, `lost`
 * has a holder that is not linked, `empty` is held by no store that votes, and `waiting` is one that a node waits for: the cluster
 * does not have it yet, or another store holds it.
 */
export type SeatState = "self" | "connected" | "lost" | "empty" | "waiting";

/** A seat, as one node knows it. */
export interface SeatStatus {
  seat: number;
  state: SeatState;
  /** The name of the store that holds it, where that is known. */
  store: string | undefined;
  /** The epoch since which that store holds it. */
  since: number | undefined;
  /** How much of what the node knows that store has copied, in percent; `undefined` where that is not known. */
  copied: number | undefined;
  /** There, and true, where this tab has taken the seat by force from a tab that hangs. */
  stolen?: true;
}

/** The state of the cluster, as one node knows it. */
export interface Status {
  cluster: string;
  /** How many seats it has. */
  clusterSize: number;
  /** Whether more than half of the seats are up. */
  quorum: boolean;
  /** Which roster of seats is in force. */
  epoch: number;
  /** Each seat, from 1 on, and then those that nodes wait for. */
  seats: SeatStatus[];
  /** Nodes without a seat that are linked to this one. */
  observers: number;
  /** The size of the store. Only `status()` reports it, if a seat with quotas answers within a second. */
  storeBytes?: number;
  /** The cluster's quota, likewise. */
  quotaBytes?: number;
  /** The seats whose disk, memory or settings limit the cluster, with remedies, likewise. Absent if there are none. */
  warnings?: string[];
}

/** The release of a seat, or of a spare that waits for it. */
export interface SeatRelease {
  seat: number;
  state: SeatState;
  /** Such as `"0.2.0"`; `undefined` if the seat is empty or down. */
  version: string | undefined;
}
