//! What seats tell each other about the queue of a busy key or a lock.

use super::{Arrival, Message, Reservation, outside};
use crate::types::{KeyId, Seat};

/// A seat's news about its oldest request for a key.
#[derive(Clone, Copy)]
pub(crate) enum Announcement {
    /// The arrival of a request other than a swap, or `None` if none waits any more.
    Waiting(Option<Arrival>),
    /// The same, passed on for a seat that has no link to the receiver.
    RelayedWaiting(Seat, Option<Arrival>),
    Swap(Reservation),
}

impl Announcement {
    /// The inverse of [`about`](Self::about).
    pub(crate) fn of(message: &Message) -> Option<(&KeyId, Self)> {
        match message {
            Message::Waiting { id, oldest } => Some((id, Self::Waiting(*oldest))),
            Message::RelayedWaiting { seat, id, oldest } => Some((id, Self::RelayedWaiting(*seat, *oldest))),
            Message::Queued { id, reservation } => Some((id, Self::Swap(*reservation))),
            outside!(queue) => None,
        }
    }

    pub(crate) fn about(self, id: &KeyId) -> Message {
        match self {
            Self::Waiting(oldest) => Message::Waiting { id: id.clone(), oldest },
            Self::RelayedWaiting(seat, oldest) => Message::RelayedWaiting { seat, id: id.clone(), oldest },
            Self::Swap(reservation) => Message::Queued { id: id.clone(), reservation },
        }
    }
}
