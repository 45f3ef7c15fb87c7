//! An idle cluster goes quiet: its nodes stop writing, and only keep their links, sessions and watches alive.
//!
//! Most schedules show that while they settle before the timed operations, which costs no further steps. The others
//! go on afterwards until they do. Times are in microseconds.

use paxoskv_core::Bootstrap;
use paxoskv_core::storage::Batch;
use paxoskv_core::wire::{Message, Op};

use super::disk::is_bootstrap;

/// How long a cluster must do no work. Retries repeat more often than this.
pub(super) const SHORT: u64 = 1_500_000;

/// The same in a few schedules, to find work that starts late or repeats slowly.
pub(super) const LONG: u64 = 20_000_000;

/// The share of those schedules, in thousandths.
pub(super) const LONG_CHANCE: u64 = 10;

/// How long work may go on, such as expiries and the compactions after them.
const DEADLINE: u64 = 120_000_000;

/// In CBOR, the keys of a store's TTL clock, and of the retention mark that joins any batch.
const CLOCKS: [&[u8]; 2] = [b"\x69ttl clock", b"\x69retention"];

/// Whether a cluster's maintenance ever ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Maintenance {
    Ends,
    /// Seats are set to compact or drop rows at once. Only the work on keys must stop.
    Endless,
}

/// The latest work of a cluster whose clients have stopped.
pub(super) struct Activity {
    maintenance: Maintenance,
    idle_since: u64,
    worked_at: u64,
    /// The latest message that was work, and its sender.
    message: Option<(usize, Message)>,
}

impl Activity {
    pub(super) fn new(now: u64, maintenance: Maintenance) -> Self {
        Self { maintenance, idle_since: now, worked_at: now, message: None }
    }

    pub(super) fn record_work(&mut self, now: u64) {
        if self.maintenance == Maintenance::Ends {
            self.worked_at = now;
        }
    }

    /// Each heartbeat causes an empty batch, and a seat saves its TTL clock for as long as any TTL runs.
    pub(super) fn record_batch(&mut self, now: u64, batch: &Batch) {
        if !batch.removes.is_empty() || batch.puts.iter().any(|record| !CLOCKS.contains(&&record.key[..])) {
            self.record_work(now);
        }
    }

    pub(super) fn record_message(&mut self, now: u64, from: usize, message: &Message) {
        let is_work = match self.maintenance {
            Maintenance::Ends => !is_upkeep(message),
            Maintenance::Endless => is_about_keys(message),
        };
        if is_work {
            (self.worked_at, self.message) = (now, Some((from, message.clone())));
        }
    }

    pub(super) fn is_quiet(&self, now: u64, window: u64) -> bool {
        now >= self.worked_at + window
    }

    /// How much longer the cluster must do no work, if at all.
    pub(super) fn time_left(&self, now: u64, window: u64) -> Result<Option<u64>, String> {
        let Self { idle_since, worked_at, message, .. } = self;
        if *worked_at > idle_since + DEADLINE {
            return Err(format!(
                "an idle cluster still sends or writes at {worked_at}; last sent: {message:?}"
            ));
        }
        Ok((!self.is_quiet(now, window)).then(|| worked_at + window - now))
    }
}

/// Whether an idle node sends this periodically by design.
fn is_upkeep(message: &Message) -> bool {
    match message {
        Message::Request { op, .. } => {
            matches!(op, Op::Watch { .. } | Op::WatchRevision { .. } | Op::Changes { .. })
        }
        _ => matches!(
            message,
            Message::Ping { .. }
                | Message::Pong { .. }
                | Message::Runs { .. }
                | Message::Voting { .. }
                | Message::Paths { .. }
                | Message::Quotas { .. }
                | Message::Limits { .. }
                | Message::Heartbeat { .. }
                | Message::HeartbeatAck { .. }
                | Message::RelayedHeartbeat { .. }
                | Message::RelayedHeartbeatAck { .. }
                | Message::ClockQuery { .. }
                | Message::ClockReply { .. }
                | Message::Compare { .. }
                | Message::Digests { .. }
                | Message::Cancel { .. }
                | Message::Response { .. }
        ),
    }
}

fn is_about_keys(message: &Message) -> bool {
    match message {
        Message::Read { register, .. }
        | Message::Prepare { register, .. }
        | Message::PrepareRevision { register, .. }
        | Message::Accept { register, .. }
        | Message::Forward { register, .. } => {
            !is_bootstrap(&register.id) && Bootstrap::ends_epoch(&register.id).is_none()
        }
        Message::Scan { .. } | Message::Waiting { .. } | Message::Queued { .. } => true,
        _ => is_sync(message),
    }
}

/// Whether this is part of a sync, with which a seat confirms an observer's prefix watch every few seconds.
pub(super) fn is_sync(message: &Message) -> bool {
    matches!(
        message,
        Message::Sync { .. } | Message::Synced { .. } | Message::AskReport { .. } | Message::Report { .. }
    )
}
