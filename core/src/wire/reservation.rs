//! The place of a swap in the queue of a busy key.

use crate::codec::wire_struct;
use crate::types::{RequestId, Seat};

/// The place of a swap in the queue of a busy key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reservation {
    /// Lower numbers go first. This is the [time](super::Arrival::time) of its arrival.
    pub number: u64,
    /// The client's pending swap. The place ends when this swap wins, or a later one of its lane.
    pub swap: RequestId,
    /// The seat that executes the swap.
    pub seat: Seat,
    /// How long others wait once it is first, in milliseconds. With 0, the place is withdrawn.
    pub patience_ms: u64,
    /// Whether the receiver should pass this on, because a link may be broken.
    pub relay: bool,
}

wire_struct!(Reservation { number, swap, seat, patience_ms, relay });

impl Reservation {
    pub(crate) fn withdrawn(self) -> Self {
        Self { patience_ms: 0, ..self }
    }

    pub(crate) fn is_withdrawal(&self) -> bool {
        self.patience_ms == 0
    }
}
