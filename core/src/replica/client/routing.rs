//! Which seat gets a forwarded call, and how long the call waits there.

use std::time::Duration;

use super::profile::{Hedging, Needs, Start, profile};
use crate::replica::peers::{Electorate, Peers};
use crate::replica::runtime::{Context, FRAME, Origin, slow_link_time};
use crate::replica::time::Probes;
use crate::replica::time::constants::routing::{
    MAX_GROWTH, SEAT_TIMEOUT, SETTLED_AFTER, WAIT_TIMEOUT, WATCH_TIMEOUT,
};
use crate::settings::Settings;
use crate::transport::LinkId;
use crate::types::{CallId, Error, NodeId, SESSIONS};
use crate::wire::{Op, Outcome, Report};

/// How long to wait for a seat before trying another, when `timeouts` seats have already timed out.
pub(super) fn seat_timeout(op: &Op, timeouts: u32) -> Duration {
    match profile(op).needs {
        Needs::KeyChange => WATCH_TIMEOUT,
        // Each new seat has to sync first.
        Needs::PrefixChange => WATCH_TIMEOUT.saturating_mul(timeouts.clamp(1, 6)),
        // No other seat has this backup.
        Needs::OwnBackup => WAIT_TIMEOUT.saturating_mul(2u32.pow(timeouts.min(5))),
        // At another seat the put goes to the back of the queue, so the timeout has to grow for long queues.
        Needs::Turn => WAIT_TIMEOUT.saturating_mul(2u32.pow(timeouts.min(5))),
        Needs::OwnState | Needs::Quorum => {
            // A large value takes time on a slow link, and a retry would send it twice.
            let first = SEAT_TIMEOUT + slow_link_time(value_length(op));
            first.saturating_mul(2u32.saturating_pow(timeouts)).min(first + MAX_GROWTH * timeouts)
        }
    }
}

/// How many of the cluster's paces a seat has at least: enough to read, end a lease and run both phases. A renewal
/// needs less, and must leave time for another seat.
pub(super) fn seat_paces(op: &Op, timeouts: u32) -> u32 {
    if timeouts == 0 && is_renewal(op) { 3 } else { 8 }
}

/// Whether an operation can take any time, however fast the cluster is.
pub(super) fn waits_by_design(op: &Op) -> bool {
    matches!(profile(op).needs, Needs::Turn | Needs::KeyChange | Needs::PrefixChange)
}

pub(super) fn is_write(op: &Op) -> bool {
    matches!(op, Op::Put { .. }) || op.as_swap().is_some()
}

/// Whether an operation writes a mutable key, or a tombstone.
pub(super) fn writes_revision(op: &Op) -> bool {
    match op {
        Op::Put { entry, .. } => entry.stamp().is_some(),
        op => op.as_swap().is_some(),
    }
}

pub(super) fn is_renewal(op: &Op) -> bool {
    matches!(op, Op::Get { id } | Op::Swap { id, .. } if id.is_in(SESSIONS))
}

/// Whether a seat answers the operation from its own state, without a quorum.
pub(crate) fn is_local(op: &Op) -> bool {
    matches!(profile(op).needs, Needs::OwnState | Needs::OwnBackup)
}

/// Whether a seat has turned down an operation that another may execute, because it waits for its seat.
pub(super) fn is_declined(op: &Op, outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Failed { error: Error::Refused { .. } }) && !matches!(op, Op::Send { .. })
}

/// The index of the seat to try first, modulo the number of connected seats.
pub(super) fn first_seat(electorate: &Electorate, me: NodeId, call: CallId, op: &Op) -> usize {
    let home = match profile(op).start {
        Start::FirstLinked => Some(0),
        Start::HomeOf(id) => electorate.home_index(id),
        Start::HomeOfEnd(lease) => electorate.home_index(&lease.end()),
        Start::SameSeat => Some(me.0[0].into()),
        Start::AnySeat => None,
    };
    home.unwrap_or_else(|| usize::try_from(call.0 % 1_000_003).unwrap_or(0))
}

/// The index of the connected seat that is best for an operation, if there is one.
pub(crate) fn preferred_seat(peers: &Peers, op: &Op) -> Option<usize> {
    // Any seat but the one that has issued the cursor or the previous page would have to sync.
    let node = match op {
        Op::Changes { after: Some(cursor), .. } => cursor.incarnation.node,
        Op::List { synced: Some(process), .. } => process.node,
        _ => return None,
    };
    let links = peers.electorate().claimant_links();
    links.iter().position(|link| peers.hello(*link).is_some_and(|hello| hello.node == node))
}

/// Whether the seat on a link lacks a quorum that the operation needs. Running watches change seats by themselves.
pub(super) fn is_stranded(probes: &Probes, link: LinkId, op: &Op) -> bool {
    probes.is_stranded(link)
        && (matches!(profile(op).needs, Needs::Quorum | Needs::Turn) || op.starts_prefix_watch())
}

/// The first index from `next` on, modulo the number of links, whose seat is healthy, or else at least has a quorum.
/// A near seat is preferred until the call `has_failed` somewhere, and from then on all seats get their turn.
pub(super) fn best_seat(cx: &Context, links: &[LinkId], next: usize, op: &Op, has_failed: bool) -> usize {
    // Another seat would send a bucket watcher everything again.
    let is_tied = matches!(op, Op::Changes { .. }) && !op.starts_prefix_watch();
    let avoids = |link| if is_tied { cx.is_catching_up(link) } else { cx.avoids(link) };
    let prefers_near = !has_failed && !is_tied;
    let (mut distant, mut avoided) = (None, None);
    for index in (0..links.len()).map(|step| next.wrapping_add(step)) {
        match links[index % links.len()] {
            link if is_stranded(&cx.probes, link, op) => {}
            link if avoids(link) => avoided = avoided.or(Some(index)),
            link if prefers_near && cx.probes.is_detour(link) => distant = distant.or(Some(index)),
            _ => return index,
        }
    }
    distant.or(avoided).unwrap_or(next)
}

fn value_length(op: &Op) -> usize {
    match op {
        Op::Put { entry, .. } => entry.value.cbor().len(),
        op => op.as_swap().and_then(|swap| swap.value).map_or(0, |value| value.cbor().len()),
    }
}

/// Whether a request that was sent at `since` should leave its seat if that is slow.
pub(super) fn is_hedgeable(now: Duration, op: &Op, since: Duration) -> bool {
    let is_recent = || now.saturating_sub(since) < SETTLED_AFTER;
    match profile(op).hedging {
        Hedging::Never => false,
        Hedging::Always if value_length(op) <= FRAME => true,
        Hedging::Always | Hedging::WhileRecent => is_recent(),
    }
}

/// How many requests may be in progress when this one starts. Watches and lock waiters must not crowd out reads and
/// writes, and nothing may crowd out renewals.
pub(super) fn request_limit(settings: &Settings, op: &Op) -> usize {
    let limit = settings.max_requests;
    limit.saturating_add(match op {
        op if waits_by_design(op) => 0,
        op if is_renewal(op) => limit,
        // A seat answers this at once.
        Op::Report { report: Report::Claims { .. } } => limit,
        _ => limit / 8,
    })
}

/// The size of an observer's value in bytes, or 0 if it is so small that the limit on requests is enough.
/// Renewals never count.
pub(super) fn upload_size(origin: Origin, op: &Op) -> u32 {
    let counts =
        matches!(origin, Origin::Observer(..)) && !op.as_swap().is_some_and(|swap| swap.id.is_in(SESSIONS));
    let length = if counts { value_length(op) } else { 0 };
    if length > 1 << 10 { length as u32 } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Bucket;

    #[test]
    fn a_bucket_watcher_stays_at_one_seat() {
        let (electorate, me) = (Electorate::of_three(), NodeId([7; 16]));
        let op = Op::Changes { bucket: Bucket::default(), prefix: String::new(), after: None };
        let indices = [1, 2, 3].map(|call| first_seat(&electorate, me, CallId(call), &op));
        assert_eq!(indices, [indices[0]; 3]);
    }
}
