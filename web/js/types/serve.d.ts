import type { CallOptions, Held, Milliseconds, TimedOptions } from "./cluster.js";

/** The leadership under which `serve` runs. Its `signal` is aborted when that ends, also by `release`, or is to end. */
export type Leading = Pick<Held, "fencingToken" | "signal" | "release">;

/**
 * Its result, or its error, is the answer to `election.call`. Errors that are due to the end of the leadership count as
 * a lost leader instead: any error after a loss, and after a drain, release or stop an `AbortError`, the reason of
 * `leading.signal`, or an error with one of these as its `cause`. So do requests that fail because the page unloads.
 */
export type Handler<R = any> = (request: R, leading: Leading) => unknown;

/** For `serve`. `signal` stops it. */
export interface ServeOptions<T = unknown> extends CallOptions {
  /** The leader's value, as in `campaign`. `null` unless set. */
  value?: T | undefined;
  /** As in `campaign`. */
  ttl?: Milliseconds | undefined;
  /** Handles requests at the same time. Otherwise each waits until the one before is answered. */
  concurrent?: boolean | undefined;
  /**
   * Called each time this member becomes the leader. Requests wait until its result has resolved, with a warning after
   * 3 s. An error is uncaught, and makes the member resign.
   */
  onLead?: ((leading: Leading) => unknown) | undefined;
  /**
   * The leader's long work. It starts after `onLead`, runs while requests are answered, and should stop once `signal`
   * is aborted. A drain, or stopping `serve`, passes the leadership on only after that. Finishing does not end the
   * leadership. Errors are as in `onLead`.
   */
  work?: ((leading: Leading) => unknown) | undefined;
}

/** For `election.call`. */
export interface LeaderCallOptions extends TimedOptions {
  /** Sends the request again if the leader goes away before it answers. It may then run more than once. */
  retry?: boolean | undefined;
}
