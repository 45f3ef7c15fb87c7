// What keeps a row of the lock queue in force: a session, or a claim of `tabs/queue_claims.js`.

/** @typedef {{ name: string, generation: number }} Claim */

/**
 * The `node` of a row with a TTL. Tabs end any other row's session once the Web Lock of its `node` is free. No Web
 * Lock can have this name.
 */
export const NO_NODE = "-";

/**
 * The name of what keeps a row in force.
 * @param {{ session: string, claim?: Claim }} row
 */
export const leaseOf = ({ session, claim }) => claim?.name ?? session;
