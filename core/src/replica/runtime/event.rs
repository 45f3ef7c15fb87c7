//! How a component reaches those that it does not borrow.

use std::time::Duration;

use super::ids::{Origin, Slot};
use crate::transport::LinkId;
use crate::types::{Epoch, Error, Generation, Incarnation, Lease, Seat, SessionId};
use crate::wire::{Conflict, Hello, Message, Outcome};

/// A notification from one component to others. It is dispatched before the next input.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// This seat sent a message to itself.
    ToSelf(Message),
    /// This store has durably learned the roster of an epoch, and so votes in no earlier one.
    Sealed(Epoch),
    /// It has also durably recorded that it votes in that epoch.
    VotesIn(Epoch),
    /// A seat, which may be this one, has started to vote in the current epoch.
    SeatVotes(Seat),
    /// This process has to give way to another, and a batch has shown that their stores are separate copies.
    Outranked(Conflict),
    /// A request has finished.
    Answer(Origin, Outcome),
    /// An observer's request with this number still waits in a queue.
    Held(LinkId, u64),
    /// A client has requested a new backup.
    BackupWanted(Origin),
    /// A key's entry of that generation was learned.
    Learned(Slot, Generation),
    /// This store has caught up with a peer for the first time on this link.
    CaughtUp(LinkId),
    /// An entry with these leases was accepted here.
    Accepted(Vec<Lease>),
    /// A link is down or was closed. Carries the peer's Hello, if there was one, and the start of its silence.
    LinkLost(LinkId, Option<Hello>, Duration),
    /// A peer's Hello was accepted.
    Linked(LinkId, Hello),
    /// A seat may lack the roster.
    PeerLacksRoster(LinkId),
    /// A node is known to have terminated.
    Left(Incarnation),
    /// Links or the roster have changed.
    ElectorateChanged,
    /// The cluster does not accept this node: every reachable seat has refused it, its store was removed, or a newer
    /// release takes over.
    Refused(Error),
    /// This seat has to stop, because another process runs on a copy of its store.
    Copied,
    /// This seat has to stop, because it would bootstrap a cluster with a weak secret.
    WeakSecret,
    /// A session of this node has ended.
    SessionEnded(u64),
    /// A session of this node was opened.
    SessionOpened(SessionId),
    /// A session of this node is no longer in use, and must be ended.
    SessionClosed(SessionId),
    /// Likewise for any other lease.
    Unused(Lease),
}
