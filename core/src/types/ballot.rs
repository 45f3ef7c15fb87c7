//! Seats, ballots and the counters that order them.

use std::fmt;
use std::num::NonZeroU8;

use serde::{Deserialize, Serialize};

use crate::codec::{Malformed, Reader, Wire, Writer, wire_struct};

/// A voting member's slot, numbered from 1 to the cluster size. Its node is an acceptor, a proposer and a learner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Seat(NonZeroU8);

impl Seat {
    /// The highest seat number, and therefore the maximum cluster size.
    pub const MAX: u8 = 31;

    /// Returns seat `n`, or `None` if `n` is not in `1..=31`.
    ///
    /// ```
    /// use paxoskv_core::Seat;
    /// assert_eq!(Seat::new(2).map(Seat::get), Some(2));
    /// assert_eq!(Seat::new(0), None);
    /// ```
    pub fn new(n: u8) -> Option<Self> {
        NonZeroU8::new(n).filter(|n| n.get() <= Self::MAX).map(Self)
    }

    /// Returns the seat's number, starting at 1.
    pub fn get(self) -> u8 {
        self.0.get()
    }

    /// Returns the seats of a cluster of the given size, in ascending order.
    pub fn all(cluster_size: u8) -> impl Iterator<Item = Self> {
        (1..=cluster_size).filter_map(Self::new)
    }
}

impl fmt::Display for Seat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seat {}", self.0)
    }
}

impl Wire for Seat {
    fn write(&self, w: &mut Writer) {
        w.uint(u64::from(self.get()));
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let n = r.uint()?;
        u8::try_from(n).ok().and_then(Self::new).ok_or_else(|| r.malformed("a seat from 1 to 31"))
    }
}

/// A set of seats, such as those that have promised or voted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Seats(u32);

impl Seats {
    /// Adds a seat. Returns `true` if it was not already in the set.
    pub fn insert(&mut self, seat: Seat) -> bool {
        let before = self.0;
        self.0 |= 1 << seat.get();
        before != self.0
    }

    /// Returns `true` if the set contains `seat`.
    pub fn contains(self, seat: Seat) -> bool {
        self.0 & 1 << seat.get() != 0
    }

    /// Returns the number of seats in the set.
    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Returns the seats in order.
    pub fn iter(self) -> impl Iterator<Item = Seat> {
        Seat::all(Seat::MAX).filter(move |seat| self.contains(*seat))
    }
}

impl FromIterator<Seat> for Seats {
    fn from_iter<I: IntoIterator<Item = Seat>>(seats: I) -> Self {
        let mut set = Self::default();
        for seat in seats {
            set.insert(seat);
        }
        set
    }
}

/// Returns the quorum size: a majority of `cluster_size`, regardless of how many seats are connected.
///
/// ```
/// assert_eq!([1, 2, 3, 4, 5].map(paxoskv_core::quorum), [1, 2, 2, 3, 3]);
/// ```
pub fn quorum(cluster_size: u8) -> usize {
    usize::from(cluster_size) / 2 + 1
}

/// Defines a `u64` newtype.
macro_rules! number {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl $name {
            /// Returns the next number, saturating at `u64::MAX`.
            #[must_use]
            pub fn next(self) -> Self {
                Self(self.0.saturating_add(1))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl Wire for $name {
            fn write(&self, w: &mut Writer) {
                w.uint(self.0);
            }
            fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
                r.uint().map(Self)
            }
        }
    };
}

number! {
    /// The version of the roster. It is 0 at the bootstrap, and increases with each reconfiguration and compaction.
    Epoch
}
number! {
    /// The round of a [`Ballot`]. Round 0 is reserved for the home seat, which uses it without phase 1.
    Round
}
number! {
    /// The number of times a store has been opened. It is incremented durably before the node sends any message.
    Opening
}
number! {
    /// A key's version and fencing token. It increases with each new entry of the key, but not always by one.
    Generation
}

impl Epoch {
    /// The previous epoch, saturating at 0.
    pub(crate) fn before(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

/// A Paxos proposal number, ordered by epoch, round, seat and opening. A proposer never reuses one.
///
/// See Lamport, *Paxos Made Simple* (2001), §2.2. The opening keeps ballots unique across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// The epoch whose roster votes on the proposal.
    pub epoch: Epoch,
    /// 0 for the home seat's fast path, otherwise higher than any round that the proposer has seen.
    pub round: Round,
    /// The proposer's seat.
    pub seat: Seat,
    /// The opening of the proposer's store.
    pub opening: Opening,
}

wire_struct!(Ballot { epoch, round, seat, opening });

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}.{}", self.epoch, self.round, self.seat.get(), self.opening)
    }
}
