// What keeps a row of the lock queue in force: a session, or a claim of `tabs/queue_claims.js`.

/** @typedef {{ name: string, generation: number }} Claim */

/**
 * The `node` of a row with a TTL. Tabs end a row's session once that Web Lock is free. Browsers refuse names that
 * start with "-", so a tab of a release without TTLs fails with `Refused` instead of ending the session early.
 */
export const NO_NODE = "-";

/**
 * The name of what keeps a row in force.
 * @param {{ session: string, claim?: Claim }} row
 */
export const leaseOf = ({ session, claim }) => claim?.name ?? session;
