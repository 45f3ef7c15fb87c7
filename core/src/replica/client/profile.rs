//! What each operation waits for, at which seat it starts, and whether it leaves a slow one. There is no wildcard, so
//! a new operation needs a row.

use crate::types::{ENDS, KeyId, Lease};
use crate::wire::{Op, Report};

pub(super) struct Profile<'a> {
    pub(super) needs: Needs,
    pub(super) start: Start<'a>,
    pub(super) hedging: Hedging,
}

/// What a seat needs in order to answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    /// Only its own state.
    OwnState,
    /// Likewise, but no other seat has that state.
    OwnBackup,
    /// A few replies of other seats, at most.
    Quorum,
    /// The end of all earlier entries in a queue.
    Turn,
    KeyChange,
    PrefixChange,
}

/// The seat that is tried first.
#[derive(Clone, Copy)]
pub(super) enum Start<'a> {
    /// A user who gives one address wants that seat's view, even if the node has since discovered the others.
    FirstLinked,
    /// Any other seat would forward a write to the key's home seat.
    HomeOf(&'a KeyId),
    HomeOfEnd(&'a Lease),
    /// One seat for all such calls of this node.
    SameSeat,
    /// Such calls are spread over the seats.
    AnySeat,
}

/// Whether a request leaves a seat that has turned out to be slow.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hedging {
    Never,
    Always,
    /// Only while it has little to lose.
    WhileRecent,
}

#[inline]
pub(super) fn profile(op: &Op) -> Profile<'_> {
    use Hedging::{Always, Never, WhileRecent};
    use Needs::{KeyChange, OwnBackup, OwnState, PrefixChange, Quorum, Turn};
    use Start::{AnySeat, FirstLinked, HomeOf, HomeOfEnd, SameSeat};

    let (needs, start, hedging) = match op {
        Op::Put { id, turn: Some(_), .. } => (Turn, HomeOf(id), WhileRecent),
        Op::Put { id, .. } | Op::Swap { id, .. } | Op::Update { id, .. } | Op::Set { id, .. } => {
            (Quorum, HomeOf(id), Always)
        }
        // It starts where the write will, and must not wait for a slow seat either.
        Op::Guess { id } => (Quorum, HomeOf(id), Always),
        Op::End { lease } => (Quorum, HomeOfEnd(lease), Always),
        // A client that steals a lock must have its put queued before it learns which holder to end.
        Op::Get { id } if id.is_in("$lock") => (Quorum, HomeOf(id), Always),
        Op::Get { .. } | Op::List { .. } | Op::Range { .. } | Op::Attached { .. } => {
            (Quorum, AnySeat, Always)
        }
        Op::Clock {} => (Quorum, AnySeat, Always),
        // Names come from one seat, so that they rise.
        Op::Names { .. } => (Quorum, SameSeat, Always),
        // That seat learns of the end first, and reports it together with the answer to the release.
        Op::Watch { id, .. } if id.is_in(ENDS) => (KeyChange, HomeOf(id), Never),
        Op::Watch { .. } | Op::WatchRevision { .. } => (KeyChange, AnySeat, Never),
        Op::Changes { .. } if op.starts_prefix_watch() => (PrefixChange, SameSeat, Always),
        // From there they follow their cursors.
        Op::Changes { .. } => (PrefixChange, SameSeat, Never),
        // This is a step of a lock request, which must not wait for a slow seat.
        Op::Report { report: Report::Claims { .. } } => (Quorum, AnySeat, Always),
        // A write with a TTL waits for it.
        Op::Report { report: Report::Usage } => (OwnState, FirstLinked, Always),
        Op::Report { .. } | Op::Status {} | Op::Peek { .. } | Op::Keys { .. } => {
            (OwnState, FirstLinked, Never)
        }
        Op::Backup { .. } => (OwnBackup, FirstLinked, Never),
        // The mailboxes and the room's seating handle these themselves.
        Op::Send { .. }
        | Op::Receive { .. }
        | Op::Answer { .. }
        | Op::LeaveNotice {}
        | Op::StoreStatus { .. } => (Quorum, AnySeat, Never),
    };
    Profile { needs, start, hedging }
}
