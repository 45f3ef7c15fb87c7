//! The names and meanings of the metrics that native nodes and `paxoskv/node` both have. This is not a stable API.
//!
//! Names lack the [`PREFIX`] and a counter's `_total`, and help texts lack their full stop.

use crate::types::{Counters, Status};

/// What precedes each name, with an underscore.
pub const PREFIX: &str = "paxoskv";

/// A metric's name and help text.
pub type About = (&'static str, &'static str);

/// A metric without labels, and how to read it from a `T`.
pub type Metric<T> = (About, fn(&T) -> u64);

/// A gauge with the label `version`.
pub const BUILD: About = ("build_info", "Always 1, with this node's release as a label");
/// A gauge.
pub const MEMORY: About = ("memory_bytes", "Resident memory of this process (Linux only)");
/// A counter with the label `path`: see [`proposals`].
pub const PROPOSALS: About =
    ("proposals", "Proposals by path: at the key's home seat, forwarded to it, or in two phases");
/// A counter of [`Counters::batch_time`]. The unit `seconds` follows its name.
pub const DISK: About = ("disk", "Total time spent making write batches durable");
/// A gauge with the label `seat`.
pub const LINK_RELAYED: About =
    ("link_relayed", "For each linked seat: 1 if the link passes through a relay, otherwise 0");
/// A gauge that only a node with a certificate has.
pub const CERTIFICATE_EXPIRY: About =
    ("certificate_expiry_timestamp_seconds", "When the certificate or one of its issuers expires");
/// A gauge that only a node with a certificate has.
pub const CERTIFICATE_VALID: About =
    ("certificate_valid", "0 if clients will reject the certificate, or its files cannot be reloaded");

/// The gauges of the cluster, as this node sees it.
pub const STATUS: [Metric<Status>; 5] = [
    (("quorum", "1 if this node sees a quorum that can vote, otherwise 0"), |now| now.quorum.into()),
    (("cluster_size", "Number of seats in the cluster"), |now| now.cluster_size.into()),
    (("seats_up", "Seats reachable from this node, including its own"), |now| now.up() as u64),
    (("epoch", "Roster version, which increases with reconfiguration and compaction"), |now| now.epoch.0),
    (("observers", "Observers connected to this node"), |now| now.observers.into()),
];

/// The gauges of the node's load and store.
pub const GAUGES: [Metric<Counters>; 7] = [
    (("requests_waiting", "Requests in flight, including watches"), |now| now.waiting),
    (("keys", "Keys known to this node"), |now| now.keys),
    (("vacant_keys", "Vacant keys awaiting compaction"), |now| now.vacant),
    (("store_bytes", "Size of this node's store, as the quota counts it"), |now| now.store_bytes),
    (("quota_bytes", "The cluster's quota"), |now| now.quota_bytes),
    (("leases", "Leases with attached keys"), |now| now.leases),
    (("missed_decisions", "Decisions that this node has missed and has yet to fetch"), |now| now.missed),
];

/// The counters without labels.
pub const TOTALS: [Metric<Counters>; 8] = [
    (("requests", "Requests received by this node"), |now| now.requests),
    (("hedged_requests", "Requests that stopped waiting for a slow seat"), |now| now.hedged),
    (("outbid_ballots", "Ballots pre-empted by higher ones, a sign of contention"), |now| now.outbid),
    (("gets", "Gets received by this node"), |now| now.gets),
    (("local_gets", "Local gets, which read only this node's learned state"), |now| now.local_gets),
    (("quorum_reads", "Reads that queried a quorum"), |now| now.quorum_reads),
    (("disk_batches", "Write batches made durable"), |now| now.batches),
    (("ended_leases", "Leases that have ended"), |now| now.ended),
];

/// The gauges that show a stalled or short disk, stores that differ, and clock skew.
pub const TROUBLE: [Metric<Counters>; 4] = [
    (("disk_stalled", "1 while a write to this seat's disk hangs"), |now| now.is_stalled.into()),
    (("seat_quota_bytes", "The largest store that this seat has room for"), |now| now.seat_quota_bytes),
    (("differing_keys", "Keys whose decided entries differ from another seat's"), |now| now.differing),
    (
        ("clock_skew_seconds", "The largest difference between this seat's clock and that of a linked seat"),
        |now| now.clock_skew.as_secs(),
    ),
];

/// Returns the number of [`PROPOSALS`] on each path.
#[must_use]
pub fn proposals(now: &Counters) -> [(&'static str, u64); 3] {
    [("home", now.proposed_at_home), ("forwarded", now.forwarded), ("two_phases", now.ballots)]
}

/// Converts a value to a gauge's range. An unlimited quota exceeds it.
#[must_use]
pub fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
