//! The fixed times of the replica, by the module that uses them. Those that users can change are in `Settings`.

use std::time::Duration;

/// Arithmetic on `Duration` compiles to much more wasm.
pub(crate) type Micros = u64;

/// Readings of other seats' clocks.
pub(crate) mod clock {
    use super::Duration;

    /// The most by which a peer's clock may be ahead, for all that a reading shows, and still count as equal.
    pub(crate) const TOLERANCE: Duration = Duration::from_secs(1);
}

/// Idle nodes among tabs.
pub(crate) mod rest {
    use super::Duration;

    /// The idle heartbeats before a node rests. By then it has repeated what may have been lost several times.
    pub(crate) const QUIET_HEARTBEATS: u32 = 10;

    /// The longest rest. A seat still [confirms a watch](super::walks::CONFIRM_AFTER) before its observer gives up.
    pub(crate) const MAX_REST: Duration = Duration::from_secs(3);

    /// The length of a round of heartbeats. A session that opens during one can take this much longer.
    pub(crate) const ROUND: Duration = Duration::from_millis(100);

    /// How far into a round a heartbeat is due, so that a timer which is slightly early does not miss it.
    pub(crate) const ROUND_MARGIN: Duration = Duration::from_millis(10);
}

/// Forwarded calls.
pub(crate) mod remote {
    use super::Duration;

    /// How much earlier than the call its seat times out, at most.
    pub(crate) const MAX_HEAD_START: Duration = Duration::from_millis(200);

    /// How long the watch for a session's end is delayed. A lock that is released sooner then costs two requests
    /// instead of three.
    pub(crate) const WATCH_DELAY: Duration = Duration::from_millis(20);

    /// The time over which repeated timeouts are spread. A burst that overflowed a queue would otherwise do so each
    /// time.
    pub(crate) const SPREAD: Duration = Duration::from_millis(256);
}

/// How long a forwarded call waits at one seat.
pub(crate) mod routing {
    use super::Duration;

    /// The timeout of the first seat. It doubles with each seat that times out, but by at most `MAX_GROWTH` on average:
    /// the reply of an abandoned seat is discarded, so in a slow cluster any fixed timeout could expire every time.
    pub(crate) const SEAT_TIMEOUT: Duration = Duration::from_secs(2);
    pub(crate) const MAX_GROWTH: Duration = Duration::from_secs(7);

    /// The timeouts of requests that wait by design. They are finite because the seat may be cut off from the others.
    pub(crate) const WATCH_TIMEOUT: Duration = Duration::from_secs(10);
    pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

    /// The age from which a request has too much to lose by hedging: its place in a queue, or a partly sent value.
    pub(crate) const SETTLED_AFTER: Duration = Duration::from_secs(1);
}

/// Scans of a session's keys.
pub(crate) mod scans {
    use super::Duration;

    /// The longest interval between two copies of a query. Replies to earlier copies still count.
    pub(crate) const MAX_RESEND_INTERVAL: Duration = Duration::from_secs(8);
}

/// Prefix watches.
pub(crate) mod walks {
    use super::Duration;

    /// How long an observer's watch goes without a reply. After twice as long it would list all keys at another seat.
    pub(crate) const CONFIRM_AFTER: Duration = Duration::from_secs(5);
}

/// Watches.
pub(crate) mod watches {
    use super::Duration;

    /// The longest wait for a cycle, when the last one has left work over.
    pub(crate) const NEXT_CYCLE: Duration = Duration::from_millis(1);
}

/// Congestion control for forwarded calls.
pub(crate) mod window {
    use super::Duration;

    /// The age from which a call needs a place in the window.
    pub(crate) const OVERDUE_AFTER: Duration = Duration::from_secs(2);
}

/// Findings about links.
pub(crate) mod links {
    use super::Duration;

    /// A seat that has been linked for less time may still be dialling the others.
    pub(crate) const SETTLING: Duration = Duration::from_secs(5);
}

/// Catching up.
pub(crate) mod catch_up {
    use super::Duration;

    /// How long a seat counts as under load after a burst of changes.
    pub(crate) const LOADED_FOR: Duration = Duration::from_secs(2);
}

/// Comparisons between stores.
pub(crate) mod digests {
    use super::Duration;

    /// The shortest pause between two pages in the background.
    pub(crate) const PAUSE: Duration = Duration::from_millis(200);

    /// While keys differ, a new pass starts this long after the previous one has ended. They may have been erased
    /// since.
    pub(crate) const REPEAT_AFTER: Duration = Duration::from_secs(60);
}

/// The expiry of rows.
pub(crate) mod retention {
    use super::Duration;

    /// The longest retention while space is short: until a proxy would have resent a request.
    pub(crate) const WHEN_SHORT: Duration = Duration::from_secs(120);

    /// The time between the steps of a pass.
    pub(crate) const STEP_INTERVAL: Duration = Duration::from_millis(2);
}

/// Stalled disks.
pub(crate) mod stall {
    use super::Duration;

    /// How long a batch may take on a disk that has been fast.
    pub(crate) const STALLED_AFTER: Duration = Duration::from_secs(5);

    /// A slow disk gets twice the time of its previous write on top, up to this much: that write may itself have hung.
    pub(crate) const MAX_ALLOWANCE: Duration = Duration::from_secs(30);

    /// By this age of a batch, other seats whose disks have stalled at the same time have reported that.
    pub(crate) const DISCONNECT_AFTER: Duration = Duration::from_secs(60);
}

/// Batches.
pub(crate) mod store {
    use super::Duration;

    /// The extra delay of a write of catch-up cursors alone. They then join the next renewal of a lock with a TTL of 10
    /// s. Durable Objects pay for each write.
    pub(crate) const CURSOR_DELAY: Duration = Duration::from_secs(5);
}

/// TTL sessions.
pub(crate) mod expiry {
    use super::Duration;

    /// How often a review starts. It finds the sessions without a timer, such as those that have no state.
    pub(crate) const REVIEW_INTERVAL: Duration = Duration::from_secs(5);
}

/// What the failure detector remembers.
pub(crate) mod incarnations {
    use super::Duration;

    /// The minimum time for which a silent incarnation without attached keys is remembered.
    pub(crate) const MIN_RETENTION: Duration = Duration::from_secs(60);
}

/// The failure detector.
pub(crate) mod failure_detector {
    use super::Duration;

    /// Checks are brought forward to the end of a grace period. This limits their rate when many nodes fail.
    pub(crate) const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(20);
}

/// Extended heartbeats.
pub(crate) mod demand {
    use super::Duration;

    /// A quorum that replies within this time needs no extension.
    pub(crate) const PROMPT: Duration = Duration::from_millis(250);

    /// A single stall is a fault. A second one within this time shows that the cluster is slow.
    pub(crate) const REPEATED_WITHIN: Duration = Duration::from_secs(60);

    /// How long a level outlasts its need. Slow disks delay only the heartbeats that meet a write.
    pub(crate) const HOLD: Duration = Duration::from_secs(600);
}

/// This node's sessions.
pub(crate) mod sessions {
    use super::Duration;

    /// For mutation tests only: how much longer than `suspend_after` heartbeats are kept.
    pub(crate) const LATE_ACK_RETENTION: Duration = Duration::from_secs(5);
}

/// The interval of heartbeats.
pub(crate) mod schedule {
    use super::Duration;

    /// How long an epoch counts as new: long enough for a distant quorum to grant an extension.
    pub(crate) const NEW_FOR: Duration = Duration::from_secs(5);

    /// Caps the interval. If `suspend_after` is long, as among tabs, an owner can then be busy for almost all of it
    /// without being suspended.
    pub(crate) const MAX_INTERVAL: Duration = Duration::from_secs(5);

    /// How long heartbeats outlast the last session, so that the next one opens without a round trip.
    pub(crate) const IDLE_FOR: Duration = Duration::from_secs(60);
}

/// The start of a compaction.
pub(crate) mod compaction {
    use super::Duration;

    /// The age of an epoch from which no seat can postpone the next compaction any more.
    pub(crate) const MAX_POSTPONEMENT: Duration = Duration::from_secs(5);
}

/// The coordinator of a pause.
pub(crate) mod coordinator {
    use super::Duration;

    /// How long a drain waits for all nearby seats in a fast cluster, before a quorum is enough.
    pub(crate) const STRAGGLERS: Duration = Duration::from_millis(20);

    /// How often `Step::Extend` is sent.
    pub(crate) const EXTEND_EVERY: Duration = Duration::from_millis(250);

    /// How long a pause waits for seats to catch up, for each key. Under load, distant seats may need the pause for
    /// that.
    pub(crate) const CATCH_UP_PER_KEY: Duration = Duration::from_micros(100);
}

/// A paused seat.
pub(crate) mod pause {
    use super::Duration;

    /// How long a seat waits for a silent coordinator in a fast cluster.
    pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(1);
}

/// Backups that are being read.
pub(crate) mod readers {
    use super::Duration;

    /// The delay after which reading continues in a later cycle.
    pub(crate) const NEXT_PAGE: Duration = Duration::from_millis(1);

    /// A backup that is not read for this long is dropped if it is complete, or takes over `MAX_IDLE_BYTES`.
    pub(crate) const IDLE_AFTER: Duration = Duration::from_secs(60);
}

/// Addresses of seats.
pub(crate) mod addresses {
    use super::Duration;

    /// How long a meeting with another cluster is remembered. A refused address is dialled again well within this time.
    pub(crate) const DOUBT: Duration = Duration::from_secs(30);
}

/// The handshake.
pub(crate) mod greeting {
    use super::Duration;

    /// How long a refused node waits for a peer that accepts it, before it gives up.
    pub(crate) const REFUSAL_GRACE: Duration = Duration::from_secs(1);

    /// The same while a link waits for its peer's `Hello`, which may be slow.
    pub(crate) const GREETING_GRACE: Duration = Duration::from_secs(10);

    /// The same for an instance's observer, which its instance may be about to move to a recovered cluster.
    pub(crate) const RECOVERY_GRACE: Duration = Duration::from_secs(20);

    /// For this long after its start, a node takes a refusal as its own fault. Later, it blames the newcomer.
    pub(crate) const STARTUP_PERIOD: Duration = Duration::from_secs(3);
}

/// Silent links.
pub(crate) mod silence {
    use super::Duration;

    /// The time that a peer has for its `Hello` while there are more than `max_links` links. The places beyond that
    /// limit must free up quickly, because a seat needs one to introduce itself.
    pub(crate) const CROWDED_TIMEOUT: Duration = Duration::from_millis(500);

    /// How long timeouts stay extended after they last grew.
    pub(crate) const GROWTH_PERIOD: Duration = Duration::from_secs(60);
}

/// A key's queue.
pub(crate) mod line {
    use super::Duration;

    /// How often observers are told that their requests are held. They leave a seat after four times as long.
    pub(crate) const NOTICE_INTERVAL: Duration = Duration::from_millis(500);
}

/// The turns of swaps that have lost.
pub(crate) mod losses {
    use super::Duration;

    /// A plain swap counts as a retry if it follows the loss within this time.
    pub(crate) const RETRY_WITHIN: Duration = Duration::from_secs(2);

    /// The limit for one that has not read the key again, and on its consecutive turns. A client that only swaps now
    /// and then must not make the others time out.
    pub(crate) const COMPUTE_WITHIN: Duration = Duration::from_secs(5);

    /// The same for the function of an update.
    pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

    /// One slow try may be a hiccup, so it counts as at most this long until a second confirms it.
    pub(crate) const UNCONFIRMED: Duration = Duration::from_millis(250);

    /// The shortest turn after a keepalive. Clients send one each second.
    pub(crate) const KEEPALIVE: Duration = Duration::from_secs(3);
}

/// All turns.
pub(crate) mod queue {
    use super::Duration;

    /// The part of a turn that covers jitter.
    pub(crate) const SLACK: Duration = Duration::from_millis(20);
}

/// Other seats' places in a queue.
pub(crate) mod rivals {
    use super::Duration;

    /// An announcement that is not repeated lasts this long beyond its turn.
    pub(crate) const RETENTION: Duration = Duration::from_secs(30);

    /// No announced turn counts as longer.
    pub(crate) const MAX_TURN: Duration = Duration::from_secs(2 * 24 * 60 * 60);

    /// A slow seat has probably failed. It still gets a short time, because jitter can make it count as slow for good.
    pub(crate) const SLOW_SEAT_MARGIN: Duration = Duration::from_millis(60);
}

/// Attempts and compactions.
pub(crate) mod timeouts {
    use super::Duration;

    /// The unit of the retention of vacant keys while space is short, in a fast cluster.
    pub(crate) const URGENT_RETENTION: Duration = Duration::from_secs(1);

    /// How long the remaining acceptors have, at least, once a quorum's replies are inconclusive.
    pub(crate) const STRAGGLERS: Duration = Duration::from_millis(5);

    /// How often an attempt that waits for an entry's end reads the key again, in case it has missed that end. It then
    /// also repeats its announcement.
    pub(crate) const RECHECK: Duration = Duration::from_secs(10);
}

/// The bootstrap.
pub(crate) mod bootstrap {
    use super::Duration;

    /// How long a quorum waits for the other seats to connect, so that the bootstrap can list them all. A random delay
    /// of up to the same length is added.
    pub(crate) const CONNECT_WAIT: Duration = Duration::from_millis(500);

    /// How long a joiner runs without a cluster before it logs what it is waiting for.
    pub(crate) const NOTICE_AFTER: Duration = Duration::from_secs(10);
}

/// State transfers.
pub(crate) mod snapshots {
    use super::Duration;

    /// How long a snapshot is kept for a peer that answers pings and requests no further part.
    pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
}

/// Spares.
pub(crate) mod spare {
    use super::Duration;

    /// The timeout of a spare's first request for its seat, and what each further one adds.
    pub(crate) const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(2);
}

/// The distance of a seat.
pub(crate) mod distance {
    use super::Micros;

    /// The least saving that is worth additional messages or a second disk sync.
    pub(crate) const WORTHWHILE: Micros = 5_000;

    /// How long pings must stay within a factor of two before they raise a distance.
    pub(crate) const STEADY_FOR: Micros = 2_000_000;
}

/// Echoes.
pub(crate) mod pace {
    use super::Duration;

    /// The shortest time from one echo to the next.
    pub(crate) const MIN_INTERVAL: Duration = Duration::from_millis(200);

    /// The longest time for which a slow reply outweighs faster ones.
    pub(crate) const MAX_HOLD: Duration = Duration::from_secs(8);

    /// An echo of this age is followed up even if the node no longer waits for anything.
    pub(crate) const OVERDUE_AFTER: Duration = Duration::from_secs(1);

    /// How long a quorum may stay silent, beyond four times its recent reply time, before it counts as stalled.
    pub(crate) const STALLED_AFTER: Duration = Duration::from_secs(5);
}

/// Probes for slow seats.
pub(crate) mod probes {
    use super::Micros;

    /// How long a request waits, beyond a round trip at an observer, before it starts a probe.
    pub(crate) const PROBE_AFTER: Micros = 20_000;

    /// The shortest time from one probe to the next.
    pub(crate) const MIN_INTERVAL: Micros = 10_000;

    /// The range of one step of a silent seat's grace period.
    pub(crate) const MIN_STEP: Micros = 8_000;
    pub(crate) const MAX_STEP: Micros = 50_000;

    /// The delay that each of a seat's own attempts is expected to add to a probe.
    pub(crate) const PER_ATTEMPT: Micros = 100;

    /// How long a seat with a backlog waits for a quorum's answers.
    pub(crate) const BACKLOG_GRACE: Micros = 64_000;

    /// A seat whose last ping took this much longer than its distance has a backlog too.
    pub(crate) const QUEUED: Micros = 15_000;

    /// The shortest time for which a seat stays slow. It limits how often requests are moved.
    pub(crate) const HOLD: Micros = 250_000;

    /// How long a seat must keep reporting its isolation to count as stranded, or two round trips if that is longer: on
    /// slow links, mere jitter causes seconds of reports.
    pub(crate) const STRANDED_AFTER: Micros = 1_000_000;

    /// A delay of this node, or of a whole quorum, that shows overload. No seat is then judged for four times as long,
    /// up to the maximum.
    pub(crate) const OVERLOAD: Micros = 50_000;
    pub(crate) const MAX_RESPITE: Micros = 4_000_000;

    /// How long a seat waits for a quorum whose round-trip times it does not know yet.
    pub(crate) const UNKNOWN_ROUND_TRIP: Micros = 500_000;
}
