//! The order in which requests get a busy key or a lock, across seats.
//!
//! The queue sees requests only as [`Wish`]es, and its only power is to *hold* one for a limited time. Seats need not
//! agree on the order, and a lost announcement costs only time.
//!
//! 1. A request that meets rivals gets an **arrival** at its seat, which is its place in the queue. The place ends with
//!    the request.
//! 2. Each seat announces its oldest place. It holds a swap while an older swap waits at any seat, and a put while any
//!    older request does. Reads, and entries that other seats forward, are never held.
//! 3. A swap that has lost is held too, so that its client computes one value per try. When it is the oldest it gets
//!    its answer and the **turn**: its place lasts until the client's next try, or until the turn expires.
//!    An observer whose only rival is its seat keeps the turn for half a round trip after its win.
//! 4. A seat yields to another for a few round trips beyond the announced turn, and then forgets that place. It
//!    does so too if it has no request of its own. A seat without a place tells one that waits at a vacant key.
// See `docs/internals/protocol.md#the-queue`.

mod line;
mod losses;
mod rivals;

use std::hash::{Hash, Hasher};
use std::time::Duration;

use crate::replica::runtime::{Context, Origin};
use crate::replica::time::constants::queue::SLACK;
use crate::transport::LinkId;
use crate::types::{Entry, KeyId, KeyVersion, RequestId, SwapId};
use crate::wire::{Arrival, SwapKind, Turn};

pub(crate) use line::Line;
use losses::{Losses, Tries};
pub(crate) use rivals::{Occupancy, Rivals};

/// The state that outlasts the requests for one key.
#[derive(Clone, Default)]
pub(crate) struct Queues {
    pub(crate) rivals: Rivals,
    losses: Losses,
    /// The seats that have been told of this seat's places.
    pub(crate) told: Vec<LinkId>,
}

/// What this seat knows of a key.
#[derive(Clone, Copy)]
pub(crate) struct KeyState<'a> {
    pub(crate) id: &'a KeyId,
    /// With revision 0 if no entry is learned.
    pub(crate) version: KeyVersion,
    pub(crate) learned: Option<&'a Entry>,
}

/// What a request wants of a key.
#[derive(Clone, Copy)]
pub(crate) enum Wish {
    /// An answer that needs no proposal of its own.
    Read,
    /// To fill the vacant key. With a `turn`, it waits while the key has an entry.
    Put { request: RequestId, turn: Option<Turn> },
    /// To replace a version of a user's key, or of a session's state.
    Swap { id: SwapId, kind: SwapKind, expected: KeyVersion, standing: Standing },
}

/// How the version that a swap expects relates to the one that its seat has learned.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    /// The seat has yet to learn it.
    Ahead,
    Current,
    /// The swap has lost to another revision.
    Replaced,
    /// The swap has lost to the end of its entry.
    Ended,
    /// The version was replaced, perhaps by an earlier copy of this swap. A read will tell, so it is not held.
    Uncertain,
}

/// The queue's view of a pending request.
pub(crate) trait Request {
    fn origin(&self) -> Origin;
    fn wish(&self, key: KeyState<'_>) -> Wish;
    fn place(&self) -> &Place;
    fn place_mut(&mut self) -> &mut Place;
}

/// A request's place in the queue. Most requests meet no rival, and keep the default.
#[derive(Clone, Debug, Default)]
pub(crate) struct Place {
    arrival: Option<Arrival>,
    is_held: bool,
    tries: Tries,
}

impl Place {
    /// Requests without an arrival precede the others.
    pub(crate) fn arrival(&self) -> Option<Arrival> {
        self.arrival
    }

    /// Whether the request is neither to be proposed nor, if it is a swap, answered.
    pub(crate) fn is_held(&self) -> bool {
        self.is_held
    }
}

impl Hash for Place {
    /// For the model checker, whose states would multiply with measured times.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.arrival, self.is_held).hash(hasher);
    }
}

impl Wish {
    fn has_lost(self) -> bool {
        matches!(
            self,
            Self::Swap { standing: Standing::Replaced | Standing::Ended | Standing::Uncertain, .. }
        )
    }

    /// Whether it needs a place even without a rival.
    fn needs_place(self) -> bool {
        self.has_lost() || matches!(self, Self::Put { turn: Some(_), .. })
    }

    /// Whether it is a swap that others wait for. A loser counts only if its client is expected to try again.
    fn is_queued_swap(self, tries: Tries) -> bool {
        match self {
            Self::Swap { kind: SwapKind::Keepalive, .. } => true,
            Self::Swap { standing: Standing::Ahead | Standing::Current, .. } => true,
            Self::Swap { kind, standing, .. } => {
                tries.has_retried() || kind != SwapKind::Plain && standing != Standing::Ended
            }
            Self::Read | Self::Put { .. } => false,
        }
    }
}

/// The time for a client to get an answer and try again, apart from its own work.
fn round_trips(cx: &Context) -> Duration {
    cx.recent_pace().max(cx.probes.round_trip()).saturating_mul(4).saturating_add(SLACK)
}
