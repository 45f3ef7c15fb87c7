//! Everything that exists only for older protocol versions and store formats (`docs/operations/upgrades.md`).
//!
//! Besides what the constants below describe:
//!
//! * Peers of version 7 answer probes, but neither hedge nor send `Isolated`. They get all parts of a `State` at once,
//!   which fails above 16 MiB.
//! * Seats of version 8 neither announce lock waiters nor yield to them, and are forwarded waiting puts only in
//!   generation 0. They get `Contended` instead of `Queued`, and delay some swaps at random. Their own `Contended`
//!   reserves one turn.
//! * Beside a seat before version 9, a prefix watch skips its sync, which the cursor shows. The watcher then reads each
//!   key that it does not know from a quorum.

use crate::paxos::AcceptorState;
use crate::types::{ENDS, Effect, Entry, Error, KeyId};
use crate::wire::{Message, Op, Outcome, PROTOCOL};

/// The first protocol version with `Message::Removed`. Older peers refuse a removed store with `Message::Refuse`.
pub(crate) const HAS_REMOVED: u32 = 7;

/// The first protocol version with `Message::Copying`. Older peers time out waiting for a seat that is catching up.
pub(crate) const HAS_COPYING: u32 = 7;

/// The first protocol version that can read a roster with a floor. An older node would take a seat and never vote.
pub(crate) const HAS_FLOORS: u32 = 7;

/// The first protocol version in which the receiver of a state transfer requests it part by part.
pub(crate) const HAS_PAGED_STATE: u32 = 8;

/// The first protocol version with `Message::Voting`.
pub(crate) const HAS_VOTING: u32 = 8;

/// The first protocol version with `Message::Probe`, `Message::Isolated` and `Message::Receiving`.
pub(crate) const HAS_PROBES: u32 = 8;

/// The first protocol version with mutable keys and TTL sessions. An older seat would return outdated revisions.
pub(crate) const HAS_SWAPS: u32 = 8;

/// The first protocol version with `Message::Limits`.
pub(crate) const HAS_LIMITS: u32 = 10;

/// The first protocol version with `Message::Compare`.
pub(crate) const HAS_DIGESTS: u32 = 9;

/// The first protocol version with `Message::OlderSeats`.
pub(crate) const HAS_OLDER_SEATS: u32 = 9;

/// The first protocol version with `Message::Runs`. Two older copies of a store can pass for one process.
pub(crate) const HAS_RUNS: u32 = 10;

/// The first protocol version with `Message::CopyAge`.
#[cfg(feature = "rooms")]
pub(crate) const HAS_COPY_AGE: u32 = 10;

pub(crate) fn swaps_unsupported(obstacle: &str) -> Error {
    let why = format!(
        "mutable keys and TTL sessions are not available while {obstacle}: upgrade and start all seats"
    );
    Error::Unsupported { why }
}

/// The first protocol version with `Op::Attached` and `Message::Scan`.
pub(crate) const HAS_SCANS: u32 = 9;

/// The first protocol version with horizons. An older seat would take a dropped receipt for a loss.
pub(crate) const HAS_RETENTION: u32 = 9;

/// The first protocol version with `Op::List` and `Message::AskReport`.
pub(crate) const HAS_LISTINGS: u32 = 10;

pub(crate) fn listings_unsupported() -> Error {
    Error::Unsupported {
        why: "a seat of an older release cannot confirm a listing: upgrade all seats".into(),
    }
}

/// Converts `Outcome::Forgotten` to an error that an older client reports as a timeout with an unknown effect. After an
/// actual timeout it could start a hedged swap again as a first try.
pub(crate) fn without_horizons(outcome: Outcome) -> Outcome {
    let Outcome::Forgotten {} = outcome else { return outcome };
    Outcome::Failed {
        error: Error::NoQuorum { connected: 1, quorum: 1, cluster_size: 1, effect: Effect::Unknown },
    }
}

pub(crate) fn scans_unsupported() -> Error {
    let why = "a seat runs an older release, so a release neither withdraws requests nor closes its session, and \
               a frozen waiter keeps its locks: upgrade all seats";
    Error::Unsupported { why: why.into() }
}

/// Whether only a seat with swaps can execute an operation.
pub(crate) fn needs_swaps(op: &Op) -> bool {
    match op {
        Op::Put { entry, .. } => entry.stamp().is_some(),
        op => matches!(op, Op::Swap { .. } | Op::Update { .. } | Op::Set { .. } | Op::WatchRevision { .. }),
    }
}

/// Whether a message shows that its sender has enabled swaps.
pub(crate) fn implies_swaps(message: &Message) -> bool {
    carries(message, |entry| entry.stamp().is_some())
        || matches!(
            message,
            Message::SwapsEnabled {}
                | Message::PrepareRevision { .. }
                | Message::DecidedRevision { .. }
                | Message::RevisedPage { .. }
        )
}

/// Whether a message has the entry of a combined swap, which version 8 cannot decode.
pub(crate) fn implies_combining(message: &Message) -> bool {
    carries(message, |entry| entry.skipped() > 0)
}

fn carries(message: &Message, is_meant: fn(&Entry) -> bool) -> bool {
    match message {
        Message::Accept { entry, .. }
        | Message::Chosen { entry, .. }
        | Message::Forward { entry, .. }
        | Message::PrepareRevision { base: entry, .. } => is_meant(entry),
        Message::Promise { state, .. } | Message::ReadReply { state, .. } => {
            state.learned().is_some_and(is_meant) || state.vote().is_some_and(|(_, entry)| is_meant(entry))
        }
        Message::State { undecided, .. } => undecided.iter().any(|vote| is_meant(&vote.entry)),
        _ => false,
    }
}

/// Removes the counts of skipped revisions. Only seats need them, so all clients and backups keep one format.
pub(crate) fn remove_skips(outcome: &mut Outcome) {
    let strip = |entry: &mut Entry| {
        if entry.skipped() > 0 {
            *entry = entry.clone().with_stamp(entry.stamp());
        }
    };
    match outcome {
        Outcome::Value { entry, .. } => strip(entry),
        Outcome::Keys { items, .. } | Outcome::List { items, .. } => {
            items.iter_mut().for_each(|item| strip(&mut item.entry))
        }
        Outcome::Changes { items, .. } => {
            items.iter_mut().filter_map(|item| item.entry.as_mut()).for_each(strip)
        }
        Outcome::Backup { keys, .. } => keys.iter_mut().filter_map(|key| key.entry.as_mut()).for_each(strip),
        _ => {}
    }
}

/// Converts an operation for a seat of version 8.
pub(crate) fn without_updates(op: Op) -> Op {
    match op {
        Op::Update { id, expected, value, request, is_retry, skipped: 0 }
        | Op::Set { id, expected, value, request, is_retry, skipped: 0, .. } => {
            Op::Swap { id, expected, value: Some(value), request, is_retry }
        }
        op => op,
    }
}

/// The refusal of a request that would give a client without swaps a wrong picture of a mutable key.
pub(crate) fn client_lacks_swaps() -> Outcome {
    Outcome::Failed {
        error: Error::invalid("this client's release cannot watch or back up mutable keys: upgrade it"),
    }
}

/// Converts an outcome for a client without swaps, to which a mutable entry looks like an erasable one.
pub(crate) fn without_stamps(mut outcome: Outcome) -> Outcome {
    let is_mutable = |entry: &Option<Entry>| entry.as_ref().is_some_and(Entry::is_mutable);
    let strip = |entry: &mut Entry| *entry = entry.clone().with_stamp(None);
    match &mut outcome {
        Outcome::Value { entry, .. } => strip(entry),
        Outcome::Keys { items, .. } => items.iter_mut().for_each(|item| strip(&mut item.entry)),
        Outcome::Changes { items, .. } if items.iter().any(|item| is_mutable(&item.entry)) => {
            return client_lacks_swaps();
        }
        Outcome::Backup { keys, .. } if keys.iter().any(|key| is_mutable(&key.entry)) => {
            return client_lacks_swaps();
        }
        _ => {}
    }
    outcome
}

/// Converts an outcome for a client that cannot decode `StoreFull`.
pub(crate) fn without_quotas(outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::Failed { error: full @ Error::StoreFull { .. } } => {
            Outcome::Failed { error: Error::Storage { why: full.to_string() } }
        }
        outcome => outcome,
    }
}

/// The reason for refusing a peer that shares no protocol version with this node.
pub(crate) fn versions_differ(theirs: u64) -> String {
    format!("protocol versions differ: {theirs} and {PROTOCOL}")
}

/// Converts a stored end of a lease to the one entry that end registers hold. Up to record format 2, each proposer put
/// its own request id there.
pub(crate) fn normalise_end(id: &KeyId, state: &mut AcceptorState) {
    if let AcceptorState::Accepted { entry, .. } | AcceptorState::Learned { entry } = state
        && id.is_in(ENDS)
    {
        *entry = Entry::of_end();
    }
}
