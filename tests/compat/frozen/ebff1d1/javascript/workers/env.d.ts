interface Env {
  SEATS: DurableObjectNamespace<import("paxoskv/workerd").Seat>;
  /** The bearer token of every request. */
  API_TOKEN: string;
  /** For the third vote: the native nodes' addresses, separated by commas, and the contents of their secret file. */
  NODES: string;
  CLUSTER_SECRET: string;
}
