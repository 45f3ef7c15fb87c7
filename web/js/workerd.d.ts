// Needs the runtime's types, from `wrangler types` or @cloudflare/workers-types.

import { DurableObject } from "cloudflare:workers";

import type { Cluster } from "./types/cluster.js";
import type { JoinOptions, SeatOptions, SeatReport } from "./types/workerd.js";

export * from "./types/cluster.js";
export * from "./types/hooks.js";
export * from "./types/workerd.js";

/**
 * Joins a cluster for the current request or Durable Object, without waiting for a quorum. No other request may use the
 * result. Call `leave()` when you have finished.
 */
export function join(name: string, options: JoinOptions): Promise<Cluster>;

/** A voting seat in a Durable Object with SQLite storage. Extend it, and pass the options to its constructor. */
export class Seat<Env = unknown> extends DurableObject<Env> {
  constructor(ctx: DurableObjectState, env: Env, options: SeatOptions);
  /**
   * Runs this object in a seat until `stop()`, across restarts. Does not wait for a quorum.
   *
   * With `bootstrap`, it may form a new cluster with other empty seats. Pass that only when you create the cluster.
   */
  start(seat: number, options?: { bootstrap?: boolean | undefined }): Promise<void>;
  /** Stops voting and cancels the alarm. `erase` also deletes all of the object's storage. */
  stop(options?: { erase?: boolean | undefined }): Promise<void>;
  status(): Promise<SeatReport>;
  /**
   * Streams a consistent snapshot, without locks and the keys of sessions, as a file for `paxoskv restore`.
   * Resolves once a quorum has agreed on the snapshot. `timeout` limits that wait, in milliseconds.
   */
  backup(options?: { timeout?: number | undefined }): Promise<ReadableStream<Uint8Array>>;
  /** The seat's own handle, for the methods of a subclass. Get it for each use, because a restart replaces it. */
  protected cluster(): Promise<Cluster>;
  /** Accepts links from other members, and responds to any other request with 403. */
  fetch(request: Request): Promise<Response>;
  /** Keeps the seat running. A subclass that overrides this must call it, and must not set the alarm. */
  alarm(): Promise<void>;
}
